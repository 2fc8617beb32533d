/**
 * Starts the broker under test. This is Sluice, unless `SLUICE_COMPAT_TARGET` selects Apache Kafka: `kafka` (the current
 * release), `kafka-3.9` or `kafka-2.8`. The tests must also pass with Kafka, which shows that they expect the right behaviour.
 */
import { startApacheKafka } from '../kafka/apache-kafka.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../kafka/kafka-jars.ts';
import { startKafkaWithZooKeeper } from '../kafka/zookeeper-kafka.ts';
import { startSluice } from '../sluice/sluice-process.ts';
import type { RunningBroker } from '../system/running-broker.ts';
import type { Available } from '../system/toolchain.ts';

export interface TargetOptions {
  readonly port?: number;
  readonly dataDirectory?: string;
  readonly settings?: Readonly<Record<string, string>>;
  /** Only for Apache Kafka. A restart on the same data directory needs the same port. */
  readonly controllerPort?: number;
  /** If false, `startTarget` returns as soon as the process has started. */
  readonly waitUntilReady?: boolean;
}

/** Sluice's client and command line must also work with the older releases. */
const KAFKA_VERSIONS = { kafka: KAFKA_VERSION, 'kafka-3.9': '3.9.1', 'kafka-2.8': '2.8.2' } as const;

export type KafkaTarget = keyof typeof KAFKA_VERSIONS;
export const KAFKA_TARGETS = Object.keys(KAFKA_VERSIONS) as readonly KafkaTarget[];
export type Target = 'sluice' | KafkaTarget;

export const targetName: Target = targetOf(process.env['SLUICE_COMPAT_TARGET'] ?? 'sluice');

function targetOf(name: string): Target {
  if (name === 'sluice' || Object.hasOwn(KAFKA_VERSIONS, name)) return name as Target;
  throw new Error(`SLUICE_COMPAT_TARGET=${name}: allowed: sluice, ${KAFKA_TARGETS.join(', ')}`);
}

/** Whether the target is a release before the one that Sluice is compared with. */
export function isOlder(target: Target): boolean {
  return target !== 'sluice' && target !== 'kafka';
}

/** The class path of a target, or the reason why it is not available. */
export function targetClassPath(target: KafkaTarget): Promise<Available<string>> {
  return kafkaClassPath(KAFKA_VERSIONS[target]);
}

export async function startTarget(options: TargetOptions = {}, target: Target = targetName): Promise<RunningBroker> {
  if (target === 'sluice') return startSluice(options);
  const classPath = await targetClassPath(target);
  if (classPath.value === undefined) throw new Error(`Apache Kafka is not available: ${classPath.reason}`);
  const start = target === 'kafka-2.8' ? startKafkaWithZooKeeper : startApacheKafka;
  return start({ ...options, classPath: classPath.value });
}
