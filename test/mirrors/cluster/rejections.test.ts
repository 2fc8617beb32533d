/** What the coordinator of mirrors refuses, and where a login must not appear. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { inspect } from 'node:util';
import { MirrorSite, startPair } from '../../harness/mirror/mirror-site.ts';
import { acceptJobs, createJobs } from '../../harness/mirror/share-work.ts';

const SECRET = 'not-for-anybody';

function filesIn(folder: string): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name));
  return paths.filter((path) => statSync(path).isFile());
}

it("a mirror's credentials appear only in the metadata log", async (context) => {
  const site = new MirrorSite(context);
  const audit = join(site.home, 'audit.log');
  const source = await site.start('source');
  const target = await site.start('target', { config: { 'sluice.audit.log': audit } });
  await source.create('orders', ['a']);
  // A login is stored as a whole, and this part is never used.
  const login = { registry: { url: `http://${source.address}`, username: 'mirror', password: SECRET } };
  await target.admin.createMirror({ name: 'old', from: source.address, schemas: false, login });
  await target.untilValues('orders', ['a']);
  await target.sluice('backup create backups');

  const logs = filesIn(target.dataDirectory).filter(
    (path) => path.endsWith('.log') && readFileSync(path).includes(SECRET),
  );
  assert.ok(logs.length > 0 && logs.every((path) => path.includes('__cluster_metadata')));
  const shown = [await target.sluice(`log dump ${logs.join(' ')} --records`)];
  for (const line of [
    'mirrors list',
    'mirrors describe old',
    'config describe broker',
    'config describe topic orders',
  ]) {
    shown.push(await target.sluice(`${line} --json`));
  }
  await target.stop();
  assert.match(readFileSync(audit, 'utf8'), /SluiceMirrors/);
  const files = [audit, ...filesIn(join(site.home, 'backups'))].map((path) => readFileSync(path, 'latin1'));
  const lines = target.lines.map((line) => inspect(line, { depth: null }));
  for (const text of [...shown, ...files, ...lines]) assert.ok(!text.includes(SECRET), text.slice(0, 200));
});

it('promotes an idle topic, but not one that is still receiving records', async (context) => {
  const { source, target } = await startPair(context);
  for (const topic of ['busy', 'quiet']) await source.create(topic, ['a']);
  await assert.rejects(
    target.admin.createMirror({ name: 'old', from: target.address }),
    /same cluster ID as this cluster/,
  );
  await target.admin.createMirror({ name: 'old', from: source.address });
  await assert.rejects(target.admin.createMirror({ name: 'old', from: source.address }), {
    code: 'DUPLICATE_RESOURCE',
  });
  for (const topic of ['busy', 'quiet']) await target.untilValues(topic, ['a']);

  let outcome: unknown;
  const keep = (result: unknown): void => {
    outcome = result;
  };
  target.admin.promoteMirror('old').then(keep, keep);
  while (outcome === undefined) await source.write('busy', ['more']);
  assert.match(String(outcome), /busy-0 is still receiving records/);

  await target.admin.promoteMirror('old', { topics: ['quiet'] });
  await target.write('quiet', ['b']);
  await assert.rejects(target.write('busy', ['b']), { code: 'POLICY_VIOLATION' });
  assert.equal((await target.untilState('old', 'mirroring')).topicCount, 1);
});

it("promotes a topic only together with its groups' dead-letter topics", async (context) => {
  const { source, target } = await startPair(context);
  await createJobs(source.client, ['a']);
  await source.create('dlq.failed', [], { 'errors.deadletterqueue.group.enable': 'true' });
  await source.create('other');
  await source.sluice('config alter group workers --set errors.deadletterqueue.topic.name=dlq.failed');
  await acceptJobs(source.client, ['a']);
  await target.admin.createMirror({ name: 'old', from: source.address });
  await target.untilValues('jobs', ['a']);
  for (const topic of ['jobs', 'dlq.failed'])
    await assert.rejects(
      target.admin.promoteMirror('old', { topics: [topic] }),
      /dlq.failed as the dead-letter topic for jobs/,
    );
  await target.admin.promoteMirror('old', { topics: ['jobs', 'dlq.failed'] });
});
