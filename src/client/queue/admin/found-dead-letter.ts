/** Reads a dead letter that a broker or a consumer wrote. */
import {
  type DeadLetter,
  isKeptHeader,
  parseConsumerDeadLetter,
  parseDeadLetter,
} from '../../../common/records/dead-letter.ts';
import type { RecordView } from '../../../common/records/reader.ts';

export type RecordContent = Pick<RecordView, 'key' | 'value' | 'headers'>;

export interface FoundDeadLetter {
  /** The record in the dead-letter topic. */
  readonly record: RecordView;
  readonly letter: DeadLetter;
  readonly isOfConsumer: boolean;
  /** The failed record. Undefined if the dead letter holds only its position. */
  readonly copy: RecordContent | undefined;
}

/** A consumer's dead letter that names no group belongs to `group`. Returns undefined for any other record. */
export function readDeadLetter(record: RecordView, group: string): FoundDeadLetter | undefined {
  const { key, value } = record;
  const ofConsumer = parseConsumerDeadLetter(record.headers, group);
  if (ofConsumer !== undefined) {
    return {
      record,
      letter: ofConsumer.letter,
      isOfConsumer: true,
      copy: { key, value, headers: ofConsumer.ownHeaders },
    };
  }
  const letter = parseDeadLetter(record.headers);
  if (letter === undefined) return undefined;
  // Apache Kafka does not indicate whether it copied the record, so that is inferred from the key and value.
  const hasCopy = letter.content === undefined ? key !== null || value !== null : letter.content === 'copied';
  return { record, letter, isOfConsumer: false, copy: hasCopy ? withoutBrokerHeaders(record) : undefined };
}

export function withoutBrokerHeaders({ key, value, headers }: RecordView): RecordContent {
  return { key, value, headers: headers.filter(isKeptHeader) };
}

/** A queue's default group has the same name as its topic. */
export function isOfQueue({ letter, isOfConsumer }: FoundDeadLetter): boolean {
  return !isOfConsumer && letter.group === letter.topic;
}

/** A restore under a new name renames both a queue's topic and its group, and keeps the partitions and offsets. */
export function returningTo(group: string, found: FoundDeadLetter): FoundDeadLetter {
  return isOfQueue(found) ? { ...found, letter: { ...found.letter, topic: group } } : found;
}
