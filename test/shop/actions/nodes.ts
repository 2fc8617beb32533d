/** Nodes start, stop, move and change their options. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { addRaftVoter } from '../../../src/common/protocol/apis/add-raft-voter.ts';
import { describeQuorum } from '../../../src/common/protocol/apis/describe-quorum.ts';
import { removeRaftVoter } from '../../../src/common/protocol/apis/remove-raft-voter.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { unusedPorts } from '../../harness/system/ports.ts';
import { REPLICATED, SINGLE } from '../layout.ts';
import { copyDirectory, emptyDirectory, PORTS_PER_SITE, type Site, SPARE_NODE } from '../site.ts';
import { plainTopic } from '../state/topics.ts';
import type { Action } from './action.ts';

/** Longer than the timeouts of an election. */
const SLOW_START_MS = 2500;

export const allKilled: Action = {
  name: 'all nodes are killed',
  isShort: true,
  async run(site, shop) {
    await shop.trade();
    await site.kill();
    await site.start();
  },
};

export const NODE_ACTIONS: readonly Action[] = [
  allKilled,
  {
    name: 'nodes start slowly in reverse order',
    beginsStopped: true,
    run: (site) =>
      Promise.all(
        site.nodes.toReversed().map((id, index) => sleep(index * SLOW_START_MS).then(() => site.start([id]))),
      ),
  },
  {
    name: 'all addresses change',
    beginsStopped: true,
    async run(site) {
      site.ports = await unusedPorts(PORTS_PER_SITE);
      await site.start();
    },
  },
  {
    name: 'a copy of a running node is started',
    needs: REPLICATED,
    async run(site) {
      site.whileSuspended(2, () => copyDirectory(site.path(2), site.path(SPARE_NODE)));
      const listeners = site
        .optionsOf(2)
        ['listeners']!.replace(site.address(2), site.address(SPARE_NODE))
        .replace(site.address(2, 'controller'), site.address(SPARE_NODE, 'controller'));
      site.nodeOptions[SPARE_NODE] = { 'node.id': '2', 'process.roles': site.optionsOf(2)['process.roles'], listeners };
      await site.refusal(SPARE_NODE, /BROKER_ID_IN_USE/);
    },
  },
  {
    name: 'an option is added to the files in a rolling restart',
    async run(site) {
      site.options = { ...site.options, 'log.segment.bytes': '1048576', 'compression.type': 'gzip' };
      await site.roll();
    },
  },
  {
    name: 'a topic is deleted and the offsets topic loses a replica while a node is stopped',
    needs: REPLICATED,
    async run(site) {
      await site.sluice('topics create scratch --partitions 3 --replication-factor 3');
      await using client = site.connect('admin');
      await client.producer().send({ topic: 'scratch', value: 'gone soon' });
      const [away, ...others] = site.brokers;
      await site.stop([away!]);
      await site.sluice('topics delete scratch --yes');
      const offsets = { topic: '__consumer_offsets', partition: 0 };
      await site.admin.reassignPartitions([{ ...offsets, replicas: others }]);
      await site.start([away!]);
      await site.roll();
      const replicas = async () =>
        (await site.partitions()).find(({ topic, partition }) => topic === offsets.topic && partition === 0)!.replicas;
      assert.deepEqual(await replicas(), others);
      assert.doesNotMatch((await site.attempt('doctor')).stdout, /stray log[^s]|stray logs? with \d/);
      const [remedy] = blocksOf('runbooks/operations.md', 'Replication factor of internal topics');
      await site.sluice(remedy!.trim().replace('sluice ', ''));
      await eventually(async () => assert.equal((await replicas()).length, 3));
      await site.settle();
    },
  },
  {
    name: 'an option is mistyped in a file and live',
    beginsStopped: true,
    async run(site) {
      site.nodeOptions[1] = { 'log.dirs': undefined, 'log.dris': site.logDirectories(1).join() };
      await site.refusal(1, /log\.dris/);
      site.nodeOptions[1] = {};
      await site.start();
      await site.refuses(
        'config alter broker --set log.retention.ms=1 --set min.insync.replica=1',
        /min.insync.replica/,
      );
      await site.refuses('topics alter clicks --config remote.storage.enable=ture', /ture/);
    },
  },
  {
    name: 'the option of the store is removed from a file',
    beginsStopped: true,
    async run(site) {
      site.nodeOptions[1] = { 'sluice.remote.storage.url': undefined };
      await Promise.all([site.refusal(1, /sluice\.remote\.storage\.url/), site.start(site.nodes.slice(1))]);
      site.nodeOptions[1] = {};
      await site.start([1]);
      await site.leadWith(1);
    },
  },
  {
    name: 'the registry and the authorizer are disabled for one start',
    beginsStopped: true,
    async run(site) {
      const { options } = site;
      site.options = { ...options, 'sluice.schema.registry.enable': undefined, 'authorizer.class.name': '' };
      await site.start();
      site.options = options;
      await site.restart();
    },
  },
  {
    name: 'the numbers of partitions of internal topics are removed from the files',
    beginsStopped: true,
    async run(site) {
      const others = Object.entries(site.options).filter(([name]) => !name.endsWith('.num.partitions'));
      site.options = Object.fromEntries(others);
      await site.start();
    },
  },
  {
    name: 'options are added and removed live',
    async run(site, shop) {
      await site.sluice('config alter broker --set log.flush.interval.messages=100 --set log.roll.ms=1');
      await shop.trade();
      await site.sluice('config alter broker --reset log.flush.interval.messages --reset log.roll.ms');
      await site.refuses('topics alter clicks --reset remote.storage.enable', /remote/);
      await site.refuses('topics alter emails --reset sluice.delayed.delivery.enable', /delayed/);
    },
  },
  {
    name: 'log levels are raised',
    async run(site, shop) {
      for (const id of site.brokers)
        await site.sluice(`config alter broker-logger ${id} --set root=DEBUG --set kafka.request.logger=DEBUG`);
      await shop.trade([plainTopic]);
      assert.match(site.log(1), /"level":"debug"/);
    },
  },
  {
    name: 'a single node becomes one of three, and loses its disk',
    needs: SINGLE,
    beginsStopped: true,
    async run(site) {
      site.brokers = site.voters = [1, 2, 3];
      await site.start();
      await waitForVoters(site, 3);
      // The controller adds replicas to internal topics meanwhile, and the command does not run beside that.
      await eventually(() => site.sluice('cluster rebalance --replication-factor 3 --execute --watch'));
      await site.stop([1]);
      emptyDirectory(site.path(1));
      await site.start([1]);
    },
  },
  {
    name: 'the feature kraft.version is upgraded, and a voter is removed and added',
    needs: { nodes: ['combined', 'dedicated'] },
    async run(site) {
      await eventually(() => site.sluice('cluster features --upgrade kraft.version=1'));
      const { replicaId, replicaDirectoryId } = (await waitForVoters(site, 3))[0]!;
      const voter = { clusterId: null, voterId: replicaId, voterDirectoryId: replicaDirectoryId };
      const port = Number(site.address(replicaId, 'controller').split(':')[1]);
      const added = { ...voter, timeoutMs: 10_000, listeners: [{ name: 'CONTROLLER', host: '127.0.0.1', port }] };
      await using cluster = site.connectDirectly('admin');
      await waitForVoters(site, 2, () => cluster.call('any', removeRaftVoter, voter));
      await waitForVoters(site, 3, () => cluster.call('any', addRaftVoter, added));
    },
  },
];

/** `change` is repeated, because the quorum takes one change at a time. */
export async function waitForVoters(site: Site, count: number, change?: () => Promise<unknown>) {
  await using cluster = site.connectDirectly('admin');
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  return await eventually(async () => {
    const response = JSON.stringify(await change?.());
    const { currentVoters } = (await cluster.call('any', describeQuorum, { topics })).topics[0]!.partitions[0]!;
    assert.equal(currentVoters.length, count, response);
    return currentVoters;
  });
}
