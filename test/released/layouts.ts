/** The ways in which the nodes of a released version were run, to capture their data and to open it again. */

import { join } from 'node:path';
import type { Client } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { SluiceProcess } from '../harness/sluice/sluice-process.ts';

/** `single`: one node. `local`: `--brokers 3`. `raft`: three nodes that are brokers and controllers. */
export type Layout = 'single' | 'local' | 'raft';

export interface LayoutOptions {
  /** The main file of `sluice`. */
  readonly main: string;
  /** Contains the directories of all nodes. */
  readonly root: string;
  /** The first of `LAYOUT_PORTS` consecutive ports. */
  readonly port: number;
}

export interface Nodes {
  readonly brokers: string;
  readonly count: number;
  stop(signal: NodeJS.Signals): Promise<void>;
}

export const LAYOUT_PORTS = 6;
export const NODE_IDS = [1, 2, 3] as const;

const SETTINGS = {
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '2',
  'group.initial.rebalance.delay.ms': '0',
  'log.index.size.max.bytes': '4096',
  // Otherwise a follower that is killed forgets a recent DeleteRecords, as in Kafka.
  'log.flush.start.offset.checkpoint.interval.ms': '100',
  'log.cleaner.enable': 'false',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

/** The options of one of three nodes that are brokers and controllers. */
export function raftNodeConfig(id: number, port: number): Record<string, string> {
  const controller = (node: number): string => `127.0.0.1:${port + 2 + node}`;
  return {
    'node.id': String(id),
    listeners: `PLAINTEXT://127.0.0.1:${port + id - 1},CONTROLLER://${controller(id)}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': NODE_IDS.map((node) => `${node}@${controller(node)}`).join(),
  };
}

/** Resolves when every node has reported its start. Node 1 of `raft` has the directory of `single`. */
export async function startLayout(layout: Layout, { main, root, port }: LayoutOptions): Promise<Nodes> {
  const address = ['--host', '127.0.0.1', '--port', String(port)];
  const commands = {
    single: [[...address, '--data-dir', join(root, '1')]],
    local: [[...address, '--data-dir', join(root, 'data'), '--brokers', '3']],
    raft: NODE_IDS.map((id) => flagsOf({ ...raftNodeConfig(id, port), 'log.dirs': join(root, String(id)) })),
  }[layout];
  const nodes = commands.map(
    (args) => new SluiceProcess(['--json', '--log-level', 'error', ...flagsOf(SETTINGS), ...args], { main }),
  );
  const stop = async (signal: NodeJS.Signals): Promise<void> => {
    await Promise.all(nodes.map((node) => node.end(signal)));
  };
  try {
    await Promise.all(nodes.map(({ ready }) => ready));
  } catch (error) {
    await stop('SIGKILL');
    throw error;
  }
  const count = layout === 'single' ? 1 : NODE_IDS.length;
  return { brokers: Array.from({ length: count }, (_, index) => `127.0.0.1:${port + index}`).join(), count, stop };
}

function flagsOf(config: Readonly<Record<string, string>>): string[] {
  return Object.entries(config).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
}

/** Waits until `count` brokers are registered and all replicas are in sync. */
export async function waitUntilHealthy(client: Client, count: number): Promise<void> {
  const admin = client.admin();
  await until(async () => {
    const { brokers } = await admin.describeCluster();
    const partitions = (await admin.listTopics()).flatMap((topic) => topic.partitions);
    const isInSync = partitions.every(({ inSync, replicas }) => inSync.length === replicas.length);
    return isInSync && brokers.filter(({ fenced }) => !fenced).length === count;
  }, `${count} brokers serve, and all replicas are in sync`);
}
