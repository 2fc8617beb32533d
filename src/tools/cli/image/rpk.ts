/** The commands of Redpanda's `rpk` that compose files use. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { openCluster } from '../connection/open-cluster.ts';
import { ExitCode } from '../exit-codes.ts';
import { printLine, printRows } from '../output/output.ts';
import { choice, Flags, usageError } from './flags.ts';
import { redpanda } from './redpanda.ts';
import { connectWhenReady, localBroker } from './tool-connection.ts';

const CONNECTION_FLAGS = 'brokers= api-urls= X=';
const COMMANDS = {
  'cluster health': { flags: 'watch|w exit-when-healthy|e', run: clusterHealth },
  'cluster info': { flags: '', run: clusterInfo },
  'topic create': { flags: 'partitions|p= replicas|r= topic-config|config|c= if-not-exists', run: createTopics },
  'topic list': { flags: '', run: listTopics },
};
const MAX_OPERANDS = 10_000;
const WATCH_INTERVAL_MS = 1000;

export async function rpk(args: readonly string[]): Promise<void> {
  if (args[0] === 'redpanda') return redpanda(args.slice(1));
  // Flags may precede the command.
  const allFlags = [CONNECTION_FLAGS, ...Object.values(COMMANDS).map(({ flags }) => flags)].join(' ');
  const words = args.slice(0, 2).some((arg) => arg.startsWith('-'))
    ? new Flags(args, allFlags, MAX_OPERANDS).operands
    : args;
  const name = choice('rpk', words.slice(0, 2).join(' '), Object.keys(COMMANDS) as (keyof typeof COMMANDS)[]);
  const flags = new Flags(
    args,
    `${CONNECTION_FLAGS} ${COMMANDS[name].flags}`,
    name === 'topic create' ? MAX_OPERANDS : 2,
  );
  const options = { brokers: brokersOf(flags) };
  const waits = name === 'topic create' || flags.has('exit-when-healthy');
  await using cluster = await (waits ? connectWhenReady(options) : openCluster(options, 'sluice-tool'));
  await COMMANDS[name].run(cluster, flags);
}

function brokersOf(flags: Flags): string {
  const settings = flags.pairs('X');
  for (const name of settings.keys()) choice('-X', name, ['brokers', 'admin.hosts']);
  const { RPK_BROKERS, REDPANDA_BROKERS, RPK_ADMIN_HOSTS } = process.env;
  const brokers = flags.get('brokers') ?? settings.get('brokers') ?? RPK_BROKERS ?? REDPANDA_BROKERS;
  if (brokers !== undefined) return brokers;
  // There is no admin API, so use the broker on that host at the default port.
  const hosts = (flags.get('api-urls') ?? settings.get('admin.hosts') ?? RPK_ADMIN_HOSTS)?.replace(/:\d+(?=,|$)/g, '');
  return hosts === undefined || /^(http:\/\/)?(localhost|127\.0\.0\.1)$/.test(hosts) ? localBroker() : hosts;
}

async function clusterHealth(cluster: Cluster, flags: Flags): Promise<void> {
  for (let previous = ''; ; await sleep(systemClock, WATCH_INTERVAL_MS)) {
    const health = await healthOf(cluster);
    const text = Object.entries(health)
      .map(([label, value]) => `${`${label}:`.padEnd(29)}${Array.isArray(value) ? `[${value.join(' ')}]` : value}`)
      .join('\n');
    if (text !== previous) printLine(`${heading('CLUSTER HEALTH OVERVIEW')}\n${text}`);
    previous = text;
    if (flags.has('exit-when-healthy') ? !health.Healthy : flags.has('watch')) continue;
    if (!health.Healthy) process.exitCode = ExitCode.FAILED;
    return;
  }
}

async function healthOf(cluster: Cluster) {
  const { brokers, controllerId, topics } = await cluster.fetchMetadata(undefined, false);
  const partitions = topics.flatMap(({ name, partitions: all }) =>
    all.map((each) => ({ ...each, label: `kafka/${name}/${each.partitionIndex}` })),
  );
  const up = brokers.map(({ nodeId }) => nodeId);
  const nodes = [...new Set([...up, ...partitions.flatMap(({ replicaNodes }) => replicaNodes)])];
  const leaderless = partitions.filter(({ leaderId }) => leaderId < 0);
  const behind = partitions.filter(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length);
  return {
    Healthy: controllerId >= 0 && nodes.length === up.length && leaderless.length === 0,
    'Controller ID': controllerId,
    'All nodes': nodes,
    'Nodes down': nodes.filter((id) => !up.includes(id)),
    'Leaderless partitions': leaderless.map(({ label }) => label),
    'Under-replicated partitions': behind.map(({ label }) => label),
  };
}

async function clusterInfo(cluster: Cluster): Promise<void> {
  const { brokers, clusterId } = await cluster.fetchMetadata([], false);
  printLine(`${heading('CLUSTER')}\n${clusterId}\n\n${heading('BROKERS')}`);
  const rows = brokers.map(({ nodeId, host, port }) => ({ id: String(nodeId), host, port }));
  printRows(rows, { json: false, columns: ['id', 'host', 'port'] });
}

async function createTopics(cluster: Cluster, flags: Flags): Promise<void> {
  const settings = {
    partitions: flags.count('partitions'),
    replicationFactor: flags.count('replicas'),
    configs: Object.fromEntries(flags.pairs('topic-config')),
  };
  const topics = flags.operands.slice(2).map((name) => ({ name, ...settings }));
  if (topics.length === 0) throw usageError('specify the name of a topic');
  const rows = (await new Admin(cluster).createTopics(topics)).map((each) => {
    const isOk = each.ok || (flags.has('if-not-exists') && each.error.code === 'TOPIC_ALREADY_EXISTS');
    return { topic: each.name, status: each.ok || isOk ? 'OK' : `${each.error.code}: ${each.error.message}` };
  });
  printRows(rows, { json: false, columns: ['topic', 'status'] });
  if (rows.some(({ status }) => status !== 'OK')) process.exitCode = ExitCode.FAILED;
}

async function listTopics(cluster: Cluster): Promise<void> {
  const rows = (await new Admin(cluster).listTopics())
    .filter(({ internal }) => !internal)
    .map(({ name, partitions }) => ({
      name,
      partitions: partitions.length,
      replicas: partitions[0]?.replicas.length ?? 0,
    }));
  printRows(rows, { json: false, columns: ['name', 'partitions', 'replicas'] });
}

function heading(title: string): string {
  return `${title}\n${'='.repeat(title.length)}`;
}
