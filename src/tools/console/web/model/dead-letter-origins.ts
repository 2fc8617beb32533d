/** Reads where a dead-letter record came from. Any producer can write these headers, so they are only suggestions. */
import type { BrowsedRecord, RecordData } from '../../api/api-types.ts';

export interface Origin {
  readonly topic: string;
  readonly partition: number | undefined;
}

type DeadLetter = Pick<BrowsedRecord, 'key' | 'value' | 'headers'>;

const SHARE_GROUP_PREFIX = '__dlq.errors.';
/** Each convention has the headers PREFIXtopic and PREFIXpartition. */
const PREFIXES = [
  'dead-letter-', // Sluice's consumer
  SHARE_GROUP_PREFIX, // Queues and share groups (KIP-1191)
  '__connect.errors.', // Kafka Connect's DeadLetterQueueReporter
  '__streams.errors.', // Kafka Streams (KIP-1034)
  'x-original-', // Spring Cloud Stream
  'kafka_dlt-original-', // Spring Kafka's DeadLetterPublishingRecoverer
  'kafka_original-', // Spring Kafka's retry topics
];
const TOPIC_NAME = /^[\w.-]{1,249}$/;
const MAX_ORIGINS = 3;
const MAX_GROUPS = 5;

/** A record that has failed in several topics has a set of headers for each. The earliest origin comes first. */
export function originsOf({ headers }: DeadLetter): Origin[] {
  const origins: Origin[] = [];
  for (let index = 0; index < headers.length && origins.length < MAX_ORIGINS; index++) {
    const { key, value } = headers[index]!;
    const prefix = PREFIXES.find((each) => key === `${each}topic`);
    if (prefix === undefined || value?.kind !== 'text' || !TOPIC_NAME.test(value.text)) continue;
    if (origins.some(({ topic }) => topic === value.text)) continue;
    const set = headers.slice(0, index).filter((each) => each.key === key).length;
    const partition = headers.filter((each) => each.key === `${prefix}partition`)[set];
    origins.push({ topic: value.text, partition: partitionOf(partition?.value ?? null) });
  }
  return origins;
}

/** Spring writes a big-endian 32-bit integer, and the others write decimal text. */
function partitionOf(data: RecordData | null): number | undefined {
  if (data === null) return undefined;
  if (data.kind !== 'binary') return /^\d{1,9}$/.test(data.text) ? Number(data.text) : undefined;
  if (data.bytes !== 4) return undefined;
  return [...atob(data.text)].reduce((sum, byte) => sum * 256 + byte.charCodeAt(0), 0);
}

/** The groups whose consumers wrote these dead letters. The empty name stands for those that name no group. */
export function deadLetterGroupsOf(records: readonly DeadLetter[]): string[] {
  const groups = records.flatMap(({ headers }) => {
    const start = headers.findLastIndex(({ key }) => key === 'dead-letter-topic');
    if (start <= headers.findLastIndex(({ key }) => key === `${SHARE_GROUP_PREFIX}topic`)) return [];
    return headers.slice(start).find(({ key }) => key === 'dead-letter-group')?.value?.text ?? '';
  });
  return [...new Set(groups)].slice(0, MAX_GROUPS);
}

export function isFromShareGroup({ headers }: DeadLetter): boolean {
  return headers.some(({ key }) => key === `${SHARE_GROUP_PREFIX}topic`);
}

/** By default, a share group's dead letter only points to the failed record, so replaying it would send a null value. */
export function lacksContent(record: DeadLetter): boolean {
  if (!isFromShareGroup(record) || record.value !== null) return false;
  const content = record.headers.findLast(({ key }) => key === 'sluice-dlq-content');
  return content === undefined ? record.key === null : content.value?.text !== 'copied';
}
