/** What follows a source besides its records. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { record } from '../../../src/server/registry/registry.test-support.ts';
import { type MirrorNode, startPair } from '../../harness/mirror/mirror-site.ts';
import { acceptJobs, createJobs } from '../../harness/mirror/share-work.ts';

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const WAIT = { timeoutMs: 15_000 };

describe('a mirror', { concurrency: 5 }, () => {
  it('reports a conflicting topic, and estimates the size of the others', async (context) => {
    const { source, target } = await startPair(context);
    await source.create('orders', ['a', 'b']);
    await source.create('taken');
    await source.commit('billing', 'orders', 1);
    await target.create('taken');
    const plan = await target.admin.planMirror({ name: 'site', from: source.address });
    assert.deepEqual(
      plan.conflicts.map(({ subject }) => subject),
      ['taken'],
    );
    assert.deepEqual([plan.groups, plan.topics[0]!.records], [1, 2]);
    assert.ok(plan.topics[0]!.estimatedBytes! > 0);
  });

  it('includes a last-moment topic, config change and offset commit in a promotion', async (context) => {
    const { source, target } = await startPair(context);
    await source.create('orders', ['a']);
    await target.admin.createMirror({ name: 'site', from: source.address });
    await target.untilValues('orders', ['a']);
    await source.create('late', ['x', 'y']);
    await source.commit('billing', 'late', 99);
    await source.sluice('config alter topic orders --set retention.ms=86400001');
    await target.admin.promoteMirror('site');
    assert.deepEqual(await target.read('late'), ['x', 'y']);
    assert.deepEqual(await target.offsets('billing'), ['late:2']);
    const [configs] = await target.admin.describeConfigs([
      { type: 'topic', name: 'orders', options: ['retention.ms'] },
    ]);
    assert.equal(configs!.entries[0]!.value, '86400001');
  });

  it('keeps a local offset commit, and follows an offset rewind on the source', async (context) => {
    const { source, target } = await startPair(context);
    await source.create('orders', ['a', 'b', 'c']);
    for (const group of ['moved', 'rewound', 'tried']) await source.commit(group, 'orders', 2);
    await mirror(source, target, 'orders', ['a', 'b', 'c']);
    await target.commit('tried', 'orders', 1);
    await assert.rejects(target.admin.promoteMirror('site'), /group tried.*would reprocess records/);
    assert.match(await differences(target), /group tried/);

    await target.admin.deleteGroups(['tried']);
    await target.commit('moved', 'orders', 3);
    await source.commit('rewound', 'orders', 0);
    await target.admin.promoteMirror('site', { migratedGroups: ['moved'] });
    const offsets = await Promise.all(['moved', 'rewound', 'tried'].map((group) => target.offsets(group)));
    assert.deepEqual(offsets.flat(), ['orders:3', 'orders:0', 'orders:2']);
  });

  it('rejects promotion if a group is ahead of the source after a restart, until the local group is deleted', async (context) => {
    const { source, target } = await startPair(context);
    await source.create('orders', ['a', 'b']);
    await source.commit('billing', 'orders', 2);
    await mirror(source, target, 'orders', ['a', 'b']);
    await target.stop();
    await source.commit('billing', 'orders', 1);
    await target.start();
    await assert.rejects(target.admin.promoteMirror('site'), /ahead on this cluster for orders-0/);
    await target.admin.deleteGroups(['billing']);
    await target.admin.promoteMirror('site');
    assert.deepEqual(await target.offsets('billing'), ['orders:1']);
  });

  it('mirrors individual acknowledgements, and keeps those of a local worker that ran between two sync rounds', async (context) => {
    const { source, target } = await startPair(context);
    await createJobs(source.client, ['a', 'b', 'c', 'd']);
    await acceptJobs(source.client, ['b']);
    await mirror(source, target, 'jobs', ['a', 'b', 'c', 'd']);
    await target.admin.pauseMirror('site');
    await acceptJobs(target.client, ['c']);
    await target.admin.resumeMirror('site');
    await target.admin.promoteMirror('site');
    assert.deepEqual(await acceptJobs(target.client, ['a', 'd']), ['a', 'd']);
  });

  it('promotes a queue with its state and options, once its workers have stopped', async (context) => {
    const { source, target } = await startPair(context);
    const done: unknown[] = [];
    const queue = source.client.queue('emails', { attempts: 7 });
    const working = queue.process((job) => void done.push(job.value));
    await queue.add(1);
    await until(() => done.length > 0, 'a job is done', WAIT);
    await mirror(source, target, 'emails', ['1']);
    await assert.rejects(target.admin.promoteMirror('site'), /members are still consuming emails/);
    await Promise.all([queue.close(), working]);
    await source.client.queue('emails').add(2);
    await target.admin.promoteMirror('site');

    void target.client.queue('emails').process((job) => void done.push(job.value));
    await until(() => done.includes(2), 'the next job is done', WAIT);
    assert.deepEqual(done, [1, 2]);
    const options = ['share.delivery.count.limit'];
    const [configs] = await target.admin.describeConfigs([{ type: 'group', name: 'emails', options }]);
    assert.equal(configs!.entries[0]!.value, '7');
  });

  it('copies ACLs, deletes only mirrored ones, and reports ACL, topic and config differences in verify', async (context) => {
    const { source, target } = await startPair(context, { config: AUTHORIZER });
    const acl = (user: string) =>
      ({
        principal: `User:${user}`,
        host: '*',
        resourceType: 'topic',
        resourceName: 'orders',
        patternType: 'literal',
        operation: 'all',
        permission: 'allow',
      }) as const;
    const users = async () => (await target.admin.describeAcls()).map(({ principal }) => principal.slice(5)).sort();
    await source.create('orders', ['a']);
    await source.admin.createAcls([
      acl('both'),
      acl('leaves'),
      { ...acl('root'), resourceType: 'cluster', resourceName: 'kafka-cluster' },
    ]);
    await target.admin.createAcls([acl('both')]);
    await mirror(source, target, 'orders', ['a'], '--acls');
    assert.deepEqual(await users(), ['both', 'leaves']);

    await target.admin.pauseMirror('site');
    await source.admin.deleteAcls([acl('both'), acl('leaves')]);
    await source.admin.createAcls([acl('new')]);
    await source.admin.createPartitions([{ name: 'orders', count: 2 }]);
    await source.create('late');
    await source.sluice('config alter topic orders --set retention.ms=86400001');
    assert.match(await differences(target), /2 on the source.*late: .*retention.ms.*User:new.*User:leaves/s);
    await target.admin.resumeMirror('site');
    await nextRound(target);
    assert.deepEqual([await users(), await differences(target)], [['both', 'new'], '']);
  });

  it("serves the source's schemas, and accepts new ones only after the cutover", async (context) => {
    const { source, target } = await startPair(context, { schemaRegistry: true });
    const [from, to] = [registryOf(source), registryOf(target)];
    const { id } = await from.register('order', schema('a'));
    await source.create('orders', ['a']);
    await mirror(source, target, 'orders', ['a']);
    await assert.rejects(to.register('early', schema('b')), /mirror site/);
    await target.admin.promoteMirror('site');
    assert.deepEqual(await to.schemaById(id), await from.schemaById(id));
    assert.ok((await to.register('new', schema('b'))).id > id);
  });

  it('propagates permanent deletions from the source registry, and keeps local subjects', async (context) => {
    const { source, target } = await startPair(context, { schemaRegistry: true });
    const [from, to] = [registryOf(source), registryOf(target)];
    await to.register('own', schema('a'));
    await from.register('again', schema('a'));
    const gone = await from.register('gone', schema('b'));
    await source.create('orders', ['a']);
    await mirror(source, target, 'orders', ['a'], `--from-registry ${source.broker.schemaRegistryUrl}`);
    await assert.rejects(to.register('early', schema('x')), /read-only/);
    await assert.rejects(to.register(':.other:early', schema('x')), /read-only/);

    await target.admin.pauseMirror('site');
    for (const subject of ['again', 'gone'])
      for (const permanent of [false, true]) await from.deleteSubject(subject, { permanent });
    const again = await from.register('again', schema('c'));
    assert.match(await differences(target), /schemas: changes/);
    await target.admin.resumeMirror('site');
    await target.admin.promoteMirror('site');
    assert.deepEqual(await to.subjects(), ['again', 'own']);
    assert.equal((await to.version('again', 1)).id, again.id);
    assert.match((await to.schemaById(gone.id)).schema, /"b"/);
    assert.ok((await to.register('new', schema('x'))).id > again.id);
  });
});

/** Resolves when everything has followed. */
async function mirror(source: MirrorNode, target: MirrorNode, topic: string, values: string[], flags = '') {
  await target.sluice(`mirrors create site --from ${source.address} ${flags}`.trim());
  await target.untilValues(topic, values);
  await nextRound(target);
}

/** A new revision begins with a round. */
async function nextRound({ admin }: MirrorNode): Promise<void> {
  const followedAt = async () => (await admin.describeMirror('site')).followedAt;
  await admin.pauseMirror('site');
  const before = await followedAt();
  await admin.resumeMirror('site');
  await until(async () => (await followedAt()) !== before, 'a round has ended', WAIT);
}

async function differences({ admin }: MirrorNode): Promise<string> {
  const found = await admin.verifyMirror('site');
  return found.differences.map(({ subject, message }) => `${subject}: ${message}`).join('\n');
}

function registryOf({ broker }: MirrorNode): RegistryClient {
  return new RegistryClient({ url: broker.schemaRegistryUrl! });
}

function schema(field: string) {
  return { ...record(field), schemaType: 'AVRO', references: [] } as const;
}
