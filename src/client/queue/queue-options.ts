/** Checks the options of a queue, and translates them to the configs of its group. */
import {
  abortSignal,
  anObject,
  atLeast,
  callback,
  checkOptions,
  either,
  fields,
  flag,
  must,
  oneOf,
  wholeNumber,
} from '../arguments.ts';
import { invalidOption } from '../errors.ts';
import type { Serde } from '../public/serializers.ts';
import { between, MAX_RECORDS } from '../share/limits.ts';
import type { Backoff, ProcessOptions, QueueOptions } from './queue.ts';

/** A config of the group that the queue wants. */
export interface WantedConfig {
  readonly name: string;
  readonly value: string;
  /** The option that asks for it. Without one it is a default, which does not replace a value that the group has. */
  readonly option?: string;
  /** What Apache Kafka lacks for it. */
  readonly sluiceFeature?: string;
}

export const OFFSET_RESET = 'share.auto.offset.reset';
export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';

const DEFAULT_BACKOFF = { delayMs: 1000, multiplier: 2, maxDelayMs: 60_000 } as const;
/** The options that `setup: false` would leave without an effect. */
const SETUP_OPTIONS = [
  'attempts',
  'backoff',
  'lockMs',
  'order',
  'deadLetterTopic',
  'partitions',
  'replicationFactor',
] as const;

const aName = must('a name', (value) => typeof value === 'string' && value !== '');

/** Throws a SluiceError INVALID_OPTION. */
export function checkQueueOptions(options: QueueOptions<unknown>): void {
  checkOptions(options, {
    value: fields<Serde<unknown>>({ serialize: callback, deserialize: callback }, {}),
    groupId: aName,
    attempts: wholeNumber(1),
    backoff: either(
      'milliseconds, or an object with delayMs',
      wholeNumber(0),
      fields<Backoff>({ delayMs: wholeNumber(0) }, { multiplier: atLeast(1), maxDelayMs: wholeNumber(0) }),
    ),
    lockMs: wholeNumber(1),
    order: oneOf('none', 'key'),
    deadLetterTopic: either('a topic, or false', aName, oneOf(false)),
    partitions: wholeNumber(1),
    replicationFactor: wholeNumber(1),
    setup: flag,
    producer: anObject,
  });
  const unused = options.setup === false && SETUP_OPTIONS.find((name) => options[name] !== undefined);
  if (unused) throw invalidOption(`${unused} has no effect with setup: false`, `Remove ${unused} or setup.`);
}

/** Throws a SluiceError INVALID_OPTION. */
export function checkProcessOptions<V>(options: ProcessOptions<V>): void {
  checkOptions(options, {
    concurrency: between(1, MAX_RECORDS),
    prefetch: between(0, MAX_RECORDS),
    timeoutMs: atLeast(1),
    onError: callback,
    signal: abortSignal,
  });
}

export function wantedConfigs(groupId: string, options: QueueOptions<unknown>): WantedConfig[] {
  const { attempts, lockMs, order, deadLetterTopic } = options;
  const wanted: WantedConfig[] = [
    { name: OFFSET_RESET, value: 'earliest' },
    { name: 'share.isolation.level', value: 'read_committed' },
    ...backoffConfigs(options.backoff),
  ];
  if (attempts !== undefined)
    wanted.push({ name: 'share.delivery.count.limit', value: `${attempts}`, option: 'attempts' });
  if (lockMs !== undefined)
    wanted.push({ name: 'share.record.lock.duration.ms', value: `${lockMs}`, option: 'lockMs' });
  if (order !== undefined) {
    wanted.push({ name: 'sluice.share.order', value: order, option: 'order', sluiceFeature: 'order per key' });
  }
  if (deadLetterTopic === undefined) wanted.push({ name: DEAD_LETTER_TOPIC, value: defaultDeadLetterTopic(groupId) });
  else wanted.push({ name: DEAD_LETTER_TOPIC, value: deadLetterTopic || '', option: 'deadLetterTopic' });
  if (deadLetterTopic !== false) wanted.push({ name: 'errors.deadletterqueue.copy.record.enable', value: 'true' });
  return wanted;
}

/** Whether Apache Kafka behaves as these options say, although it lacks their configs. */
export function isKafkaBehaviour(option: string, { order, backoff }: QueueOptions<unknown>): boolean {
  return option === 'order' ? order === 'none' : backoff === 0;
}

/** The name of a group may have characters that the name of a topic may not. */
function defaultDeadLetterTopic(groupId: string): string {
  return `dlq.${groupId.replaceAll(/[^\w.-]/g, '_')}`;
}

function backoffConfigs(backoff: number | Backoff | undefined): WantedConfig[] {
  const given: Backoff =
    typeof backoff === 'number' ? { delayMs: backoff, multiplier: 1 } : (backoff ?? DEFAULT_BACKOFF);
  const values = {
    ms: given.delayMs,
    multiplier: given.multiplier ?? DEFAULT_BACKOFF.multiplier,
    'max.ms': given.maxDelayMs ?? Math.max(given.delayMs, DEFAULT_BACKOFF.maxDelayMs),
  };
  return Object.entries(values).map(([suffix, value]) => ({
    name: `sluice.share.retry.backoff.${suffix}`,
    value: String(value),
    option: backoff === undefined ? undefined : 'backoff',
    sluiceFeature: 'pause between deliveries',
  }));
}
