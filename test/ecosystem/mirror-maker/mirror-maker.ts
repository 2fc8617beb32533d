/** Runs MirrorMaker 2 as a process of its own, which copies the topics of one cluster to another. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { propertiesFile } from '../../harness/cluster/system.ts';
import { mavenClassPath } from '../../harness/kafka/maven-jars.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { unusedPorts } from '../../harness/system/ports.ts';
import type { Available } from '../../harness/system/toolchain.ts';
import { JavaProcess } from '../java-process.ts';

export const MIRROR_MAKER_VERSION = '4.4.0';

/** The class path of MirrorMaker, or the reason why it is not available. */
export function findMirrorMaker(): Promise<Available<string>> {
  return mavenClassPath({
    name: `mirror-maker-${MIRROR_MAKER_VERSION}`,
    pom: join(projectRoot, 'test', 'ecosystem', 'mirror-maker', 'pom.xml'),
    properties: { 'kafka.version': MIRROR_MAKER_VERSION },
    required: [`connect-mirror-${MIRROR_MAKER_VERSION}.jar`],
  });
}

const EXACTLY_ONCE = {
  'target.exactly.once.source.support': 'enabled',
  'source.consumer.isolation.level': 'read_committed',
  'dedicated.mode.enable.internal.rest': 'true',
};

export const SINGLE_BROKER = {
  'replication.factor': '1',
  'checkpoints.topic.replication.factor': '1',
  'heartbeats.topic.replication.factor': '1',
  'offset-syncs.topic.replication.factor': '1',
  'offset.storage.replication.factor': '1',
  'status.storage.replication.factor': '1',
  'config.storage.replication.factor': '1',
};

/** Changes arrive within seconds instead of minutes, and a killed process leaves its group soon. */
const SHORT_INTERVALS = {
  'refresh.topics.interval.seconds': '1',
  'refresh.groups.interval.seconds': '1',
  'sync.topic.configs.interval.seconds': '1',
  'emit.checkpoints.interval.seconds': '1',
  'sync.group.offsets.interval.seconds': '1',
  'offset.lag.max': '0',
  'source->target.transaction.boundary': 'interval',
  'source->target.transaction.boundary.interval.ms': '1000',
  'target.session.timeout.ms': '2000',
  'target.heartbeat.interval.ms': '500',
  'target.scheduled.rebalance.max.delay.ms': '0',
};

export interface MirrorMakerOptions {
  readonly classPath: string;
  /** The bootstrap servers of both clusters. */
  readonly source: string;
  readonly target: string;
  /** For the settings and the log. */
  readonly directory: string;
}

/** The copies of topics on the target have names such as `source.orders`. */
export async function createMirrorMaker(options: MirrorMakerOptions): Promise<JavaProcess> {
  const { classPath, source, target, directory } = options;
  const [port] = await unusedPorts(1);
  const settings = {
    clusters: 'source, target',
    'source.bootstrap.servers': source,
    'target.bootstrap.servers': target,
    'source->target.enabled': 'true',
    'target->source.emit.heartbeats.enabled': 'false',
    'sync.group.offsets.enabled': 'true',
    ...EXACTLY_ONCE,
    listeners: `http://127.0.0.1:${port}`,
    ...SINGLE_BROKER,
    ...SHORT_INTERVALS,
  };
  const file = join(directory, 'mirror-maker.properties');
  writeFileSync(file, propertiesFile(settings));
  return new JavaProcess({
    classPath,
    mainClass: 'org.apache.kafka.connect.mirror.MirrorMaker',
    parameters: [file],
    log: join(directory, 'mirror-maker.log'),
  });
}
