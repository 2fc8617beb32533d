/**
 * Reads and writes the subscriptions and assignments that consumers of the classic protocol exchange through the
 * coordinator.
 */
import { decodeMessage, encodeToBuffer, MalformedMessage } from './codec.ts';
import {
  type ConsumerProtocolAssignment,
  type ConsumerProtocolSubscription,
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from './state/consumer-protocol.ts';

const VERSION_BYTES = 2;

/**
 * Reads the topics of a subscription, or returns undefined if the bytes are not a subscription. All versions start with
 * the fields of version 0, so the version is ignored.
 */
export function subscribedTopicsIn(metadata: Buffer | undefined): readonly string[] | undefined {
  if (metadata === undefined || metadata.length < VERSION_BYTES) return undefined;
  return decodeOrUndefined(() => decodeMessage(consumerProtocolSubscription, 0, metadata, VERSION_BYTES))?.topics;
}

/**
 * Reads a subscription, or returns undefined if the bytes are not one. Unknown versions are read as the latest known
 * one. Some clients (KafkaJS, @platformatic/kafka) omit fields that their version has; their subscription is read in
 * the latest version whose fields are complete.
 */
export function readSubscription(bytes: Buffer): ConsumerProtocolSubscription | undefined {
  let version = Math.min(consumerProtocolVersion(bytes) ?? -1, consumerProtocolSubscription.versions.to);
  for (; version >= 0; version--) {
    const subscription = decodeOrUndefined(() =>
      decodeMessage(consumerProtocolSubscription, version, bytes, VERSION_BYTES),
    );
    if (subscription !== undefined) return subscription;
  }
  return undefined;
}

/**
 * Reads an assignment, or returns undefined if the bytes are not one. Unknown versions are read as the latest known
 * one.
 */
export function readAssignment(bytes: Buffer): ConsumerProtocolAssignment | undefined {
  const version = consumerProtocolVersion(bytes);
  if (version === undefined) return undefined;
  const known = Math.min(version, consumerProtocolAssignment.versions.to);
  return decodeOrUndefined(() => decodeMessage(consumerProtocolAssignment, known, bytes, VERSION_BYTES));
}

function decodeOrUndefined<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof MalformedMessage) return undefined;
    throw error;
  }
}

/** The version of a member's metadata, in which its assignment must be written. Undefined if there is none. */
export function consumerProtocolVersion(bytes: Buffer): number | undefined {
  if (bytes.length < VERSION_BYTES) return undefined;
  const version = bytes.readInt16BE(0);
  return version < 0 ? undefined : version;
}

export function writeAssignment(
  version: number,
  assignedPartitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): Buffer {
  const known = Math.min(version, consumerProtocolAssignment.versions.to);
  const head = Buffer.alloc(VERSION_BYTES);
  head.writeInt16BE(known);
  return Buffer.concat([head, encodeToBuffer(consumerProtocolAssignment, known, { assignedPartitions })]);
}

export interface NewSubscription {
  readonly topics: readonly string[];
  readonly userData: Buffer | null;
  readonly ownedPartitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
  /** The generation in which the member owned the partitions; -1 if there was none. */
  readonly generationId: number;
  readonly rackId: string | null;
}

/** Writes the latest version, as Kafka's own clients do, because older members can read it. */
export function writeSubscription(subscription: NewSubscription): Buffer {
  const version = consumerProtocolSubscription.versions.to;
  const head = Buffer.alloc(VERSION_BYTES);
  head.writeInt16BE(version);
  return Buffer.concat([head, encodeToBuffer(consumerProtocolSubscription, version, subscription)]);
}
