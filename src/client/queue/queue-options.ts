/** Validates queue options and translates them to configs. */

import {
  COPY_RECORD_CONFIG,
  DEAD_LETTER_TOPIC_CONFIG,
  DELIVERY_LIMIT_CONFIG,
  queueGroupDefaults,
} from '../../common/config-names/queues.ts';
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
} from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';
import { notASchema, type Serde } from '../base/serializers.ts';
import { onlyKnown } from '../base/unknown-options.ts';
import { between, MAX_RECORDS } from '../share/limits.ts';
import { completeBackoff } from './backoff.ts';
import type { Backoff, ProcessOptions, QueueOptions, RateLimit } from './queue.ts';

/** A config that the queue's setup should apply. */
export interface WantedConfig {
  readonly name: string;
  readonly value: string;
  /**
   * The option that requested it. If undefined, this is a default, which never overwrites the group's existing value.
   */
  readonly option?: string;
}

export const OFFSET_RESET = 'share.auto.offset.reset';

/** The options that have no effect with `setup: false`. */
const SETUP_OPTIONS = [
  'attempts',
  'backoff',
  'lockMs',
  'order',
  'deadLetterTopic',
  'rateLimit',
  'keepIdsMs',
  'keepFinishedMs',
  'partitions',
  'replicationFactor',
] as const;

const aName = must('a name', (value) => typeof value === 'string' && value !== '');

/** Throws a SluiceError INVALID_OPTION. */
export function checkQueueOptions(options: QueueOptions<unknown>): void {
  checkOptions(options, {
    value: notASchema(fields<Serde<unknown>>({ serialize: callback, deserialize: callback }, {})),
    groupId: aName,
    attempts: wholeNumber(1),
    backoff: either(
      'milliseconds, or an object with delayMs',
      wholeNumber(0),
      onlyKnown(fields<Backoff>({ delayMs: wholeNumber(0) }, { multiplier: atLeast(1), maxDelayMs: wholeNumber(0) })),
    ),
    lockMs: wholeNumber(1),
    order: oneOf('none', 'key'),
    deadLetterTopic: either('a topic, or false', aName, oneOf(false)),
    rateLimit: either(
      'an object with max and perMs, or false',
      fields<RateLimit>({ max: wholeNumber(1), perMs: wholeNumber(1) }, {}),
      oneOf(false),
    ),
    keepIdsMs: wholeNumber(0),
    keepFinishedMs: wholeNumber(0),
    partitions: wholeNumber(1),
    replicationFactor: wholeNumber(1),
    plainTopic: flag,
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

/** Returns the group configs that also apply to a plain share group. */
export function wantedConfigs(
  groupId: string,
  options: QueueOptions<unknown>,
  deadLetterPrefix: string,
): WantedConfig[] {
  const { attempts, backoff, lockMs, order, deadLetterTopic } = options;
  const given = [
    ...backoffConfigs(backoff),
    ...ofOption('attempts', DELIVERY_LIMIT_CONFIG, attempts),
    ...ofOption('lockMs', 'share.record.lock.duration.ms', lockMs),
    ...ofOption('order', 'sluice.share.order', order),
    ...ofOption('deadLetterTopic', DEAD_LETTER_TOPIC_CONFIG, deadLetterTopic === false ? '' : deadLetterTopic),
  ];
  const defaults = queueGroupDefaults(groupId, deadLetterPrefix);
  for (const { name } of given) defaults.delete(name);
  if (deadLetterTopic === false) defaults.delete(COPY_RECORD_CONFIG);
  return [...Array.from(defaults, ([name, value]) => ({ name, value })), ...given];
}

export function rateConfigs(rateLimit: QueueOptions<unknown>['rateLimit']): WantedConfig[] {
  const { max, perMs }: Partial<RateLimit> = rateLimit === false ? { max: 0 } : (rateLimit ?? {});
  return [
    ...ofOption('rateLimit', 'sluice.queue.rate.max', max),
    ...ofOption('rateLimit', 'sluice.queue.rate.ms', perMs),
  ];
}

export function topicConfigs({ keepIdsMs, keepFinishedMs }: QueueOptions<unknown>): WantedConfig[] {
  return [
    ...ofOption('keepIdsMs', 'sluice.queue.keep.ids.ms', keepIdsMs),
    ...ofOption('keepFinishedMs', 'sluice.queue.keep.finished.ms', keepFinishedMs),
  ];
}

function backoffConfigs(backoff: number | Backoff | undefined): WantedConfig[] {
  if (backoff === undefined) return [];
  const { delayMs, multiplier, maxDelayMs } = completeBackoff(backoff);
  const values = { ms: delayMs, multiplier, 'max.ms': maxDelayMs };
  return Object.entries(values).flatMap(([suffix, value]) =>
    ofOption('backoff', `sluice.share.retry.backoff.${suffix}`, value),
  );
}

function ofOption(option: string, name: string, value: string | number | undefined): WantedConfig[] {
  return value === undefined ? [] : [{ name, value: `${value}`, option }];
}
