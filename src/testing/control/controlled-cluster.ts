/** The cluster behind `sluice test-cluster`. Unlike a `startCluster` cluster, it can use fixed ports. */

import type { NewTopic } from '../../client/admin/topics.ts';
import { checkClusterOptions, initialTopics, type TestClusterOptions } from '../cluster-options.ts';
import { topicsOf } from '../initial-topics.ts';
import { LOOPBACK } from '../node-config.ts';
import { RunningCluster } from '../running-cluster.ts';
import { checkAvailable } from '../stopped-brokers.ts';
import { type TestCluster, testCluster } from '../test-cluster.ts';

export interface ControlledClusterOptions extends Omit<TestClusterOptions, 'host'> {
  readonly brokers: number;
  /** The port of broker 1. Other brokers use consecutive ports. With 0, each broker uses a free port. */
  readonly port: number;
}

/** Adds the calls that only fixtures in other languages need. A JavaScript test has `client().admin()` and the `topics` option. */
export interface ControlledCluster extends TestCluster {
  /** Resolves once every partition has a leader. */
  createTopic(topic: NewTopic): Promise<void>;
  /** Makes later resets recreate the topics that exist now. */
  keepTopics(): void;
  /** The options for another cluster like this one, on free ports, with its current topics and the given ones. */
  cloneOptions(topics: TestClusterOptions['topics']): TestClusterOptions;
}

export async function startControlledCluster({
  port,
  ...options
}: ControlledClusterOptions): Promise<ControlledCluster> {
  checkClusterOptions(options);
  return controlledCluster(await RunningCluster.start({ ...options, host: LOOPBACK, port }));
}

export function controlledCluster(running: RunningCluster): ControlledCluster {
  const { strayTopics } = running;
  const currentTopics = () => running.image && topicsOf(running.image).filter(({ name }) => !strayTopics.has(name));
  return {
    ...testCluster(running),
    createTopic: async (topic) => {
      await checkAvailable(running, { topic: topic.name });
      await strayTopics.replace(topic.name, () => createTopic(running, topic));
    },
    keepTopics: () => {
      const topics = currentTopics();
      if (topics !== undefined) running.initialTopics.keep(topics);
    },
    cloneOptions: (topics = []) => {
      checkClusterOptions({ topics });
      const { port: _, ...options } = running.options;
      const all = [...(currentTopics() ?? initialTopics(options)), ...initialTopics({ topics })];
      return { ...options, topics: Object.fromEntries(all.map(({ name, ...settings }) => [name, settings])) };
    },
  };
}

async function createTopic(running: RunningCluster, topic: NewTopic): Promise<void> {
  const admin = running.internalClient.admin();
  const create = async () => {
    const [outcome] = await admin.createTopics([topic]);
    await running.settle();
    return outcome!.ok ? undefined : outcome!.error;
  };
  let error = await create();
  if (error?.code === 'TOPIC_ALREADY_EXISTS' && running.strayTopics.has(topic.name)) {
    await admin.deleteTopics([topic.name]);
    error = await create();
  }
  if (error !== undefined) throw error;
}
