/** Produces to and fetches from one partition with plain requests, without retries or a client's other logic. */
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { type BatchSpec, buildBatch } from '../../../src/common/records/builder.ts';
import { readRecords } from '../../../src/common/records/reader.ts';
import type { Body, TestConnection } from './test-connection.ts';

export const PRODUCE_VERSION_WITH_NAMES = 9;
export const PRODUCE_VERSION_WITH_IDS = 13;
const FETCH_VERSION_WITH_NAMES = 11;
const FETCH_VERSION_WITH_IDS = 13;

/** Builds a batch with one record for each value. */
export function batchOf(values: readonly string[], more: Partial<BatchSpec> = {}): Buffer {
  const timestamp = Date.now();
  return buildBatch({ records: values.map((value) => ({ key: null, value: Buffer.from(value), timestamp })), ...more });
}

/** A partition of a topic, which is given by name or by id. */
export interface Target {
  readonly topic?: string;
  readonly topicId?: string;
  readonly partition?: number;
}

export function produceBody(target: Target, records: Buffer | null, acks = -1): Body {
  const partitionData = [{ index: target.partition ?? 0, records }];
  return { acks, timeoutMs: 30_000, topicData: [{ name: target.topic, topicId: target.topicId, partitionData }] };
}

export interface Produced {
  readonly errorCode: number;
  readonly baseOffset: number;
}

export async function produceTo(connection: TestConnection, target: Target, records: Buffer): Promise<Produced> {
  const version = target.topicId === undefined ? PRODUCE_VERSION_WITH_NAMES : PRODUCE_VERSION_WITH_IDS;
  return producedOf(await connection.request(produce, version, produceBody(target, records)));
}

export function producedOf(body: Body): Produced {
  return (body['responses'] as { partitionResponses: Produced[] }[])[0]!.partitionResponses[0]!;
}

export interface Fetched {
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly records: Buffer;
}

export function fetchBody(target: Target, offset: number, more: Body = {}): Body {
  const partition = { partition: target.partition ?? 0, fetchOffset: offset, partitionMaxBytes: 2 ** 24 };
  const topics = [{ topic: target.topic, topicId: target.topicId, partitions: [partition] }];
  return { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [], ...more };
}

export async function fetchFrom(
  connection: TestConnection,
  target: Target,
  offset: number,
  more: Body = {},
): Promise<Fetched> {
  const version = target.topicId === undefined ? FETCH_VERSION_WITH_NAMES : FETCH_VERSION_WITH_IDS;
  const body = await connection.request(fetch, version, fetchBody(target, offset, more));
  return (body['responses'] as { partitions: Fetched[] }[])[0]!.partitions[0]!;
}

/** The values of all complete batches. The last batch of a fetch response can be cut off. */
export function valuesIn(records: Buffer): string[] {
  const values: string[] = [];
  for (let at = 0; at + batch.LOG_OVERHEAD <= records.length;) {
    const size = batch.batchBytes(records, at);
    if (at + size > records.length) break;
    for (const { value } of readRecords(records, at)) values.push(value === null ? '' : value.toString());
    at += size;
  }
  return values;
}

/** All values of a partition, read to its end. */
export async function readAll(connection: TestConnection, target: Target): Promise<string[]> {
  const values: string[] = [];
  for (;;) {
    const { errorCode, highWatermark, records } = await fetchFrom(connection, target, values.length);
    if (errorCode !== 0) throw new Error(`fetch from ${values.length}: error ${errorCode}`);
    // A response is empty if the download of tiered records takes longer than remote.fetch.max.wait.ms.
    values.push(...valuesIn(records));
    if (values.length >= highWatermark) return values;
  }
}
