/** A probe is a small program that runs with both libraries. What it observes is compared. */
import type { Admin, Consumer, Kafka, KafkaConfig, Producer } from '../../../src/client/kafkajs/index.ts';
import type { KafkaJS } from '../kafkajs-scenarios/scenario.ts';

// biome-ignore lint/suspicious/noExplicitAny: probes pass values of wrong types on purpose
export type Loose = any;

export interface ProbeContext {
  readonly library: KafkaJS;
  readonly bootstrap: string;
  /** A name for topics, groups and transactions that no other run has. Observations show it as NAME. */
  readonly name: string;
  /** Connected, and of the library under test. */
  readonly admin: Admin;
  /** A client without log output and with short pauses before retries. */
  kafka(config?: Partial<KafkaConfig>): Kafka;
  /** Connects the client, and disconnects it after the probe. */
  connected<T extends Admin | Consumer | Producer>(client: T): Promise<T>;
  /** Creates the topic NAME with two partitions, and writes the values to the first one. */
  createTopic(...values: readonly string[]): Promise<void>;
  /** Writes to the first partition of NAME, with an independent client. */
  write(value: string, headers?: readonly (readonly [string, string | null])[]): Promise<void>;
  /** Commits an offset of the group NAME for the first partition. */
  commit(offset: number): Promise<void>;
  /** The records in NAME, as an independent client reads them. */
  stored(): Promise<unknown>;
}

/** A call with valid arguments. It also runs with each value in them replaced by loose ones. */
export interface Call {
  readonly arguments: (context: Pick<ProbeContext, 'name' | 'bootstrap'>) => unknown;
  readonly run: (argument: Loose, context: ProbeContext) => Promise<unknown>;
}

/** Returns several observations by their names. */
export type Program = (context: ProbeContext) => Promise<Record<string, unknown>>;

/** kafkajs has no check for the value, and fails while it encodes the request. Such errors are not part of its interface. */
export const FAILS_BY_ACCIDENT = 'fails by accident';

export async function outcomeOf(call: () => unknown): Promise<unknown> {
  try {
    return { resolved: await call() };
  } catch (error) {
    return { rejected: error };
  }
}

/** Fields whose values differ between runs. Only their types are compared. */
const VARYING = new Set([
  'memberId',
  'leaderId',
  'duration',
  'stack',
  'retryTime',
  'id',
  'createdAt',
  'sentAt',
  'pendingDuration',
  'correlationId',
  'size',
]);

/** Plain data without the run's name, in which `undefined`, buffers and errors stay recognizable. */
export function comparable(value: unknown, name: string): unknown {
  if (typeof value === 'string') return value.replaceAll(name, 'NAME');
  if (value === undefined || typeof value === 'function') return `<${typeof value}>`;
  if (typeof value === 'bigint' || Number.isNaN(value)) return `<${typeof value} ${value}>`;
  if (typeof value !== 'object' || value === null) return value;
  if (Buffer.isBuffer(value)) return `<bytes ${comparable(value.toString('latin1'), name)}>`;
  if (Array.isArray(value)) return value.map((each) => comparable(each, name));
  if (value instanceof Error) return comparable(describeError(value), name);
  const fields = Object.entries(value).map(([key, each]) => [
    comparable(key, name),
    VARYING.has(key) ? `<${typeof each}>` : comparable(each, name),
  ]);
  return Object.fromEntries(fields.sort(([left], [right]) => String(left).localeCompare(String(right))));
}

/** The broker closes the connection after a malformed request, and the search for a coordinator hides a TypeError. */
const ACCIDENTS = /instance of Encoder|^Closed connection|^Failed to find group coordinator/;

const isAccident = ({ name, message }: Error): boolean =>
  /^(Type|Range|Syntax|Assertion)Error$/.test(name) || ACCIDENTS.test(message);

function describeError(error: Error): unknown {
  if (isAccident(error) || (error.cause instanceof Error && isAccident(error.cause))) return FAILS_BY_ACCIDENT;
  const { name, message, retriable, type, code, topic, partition, errors, groups, partitions } = error as Loose;
  const fields = { name, message, retriable, type, code, topic, partition, errors, groups, partitions };
  return Object.fromEntries(Object.entries(fields).filter(([, each]) => each !== undefined));
}
