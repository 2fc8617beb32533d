/**
 * Compares all declared schemas with Kafka's message definitions, for each field and version. Fails on differences that
 * `INTENDED_DIFFERENCES` does not list, and on entries there that are no longer needed.
 */
import type { Api } from '../../src/common/protocol/schema.ts';
import { formatVersions, includesVersion, type VersionRange } from '../../src/common/protocol/versions.ts';
import { type Declared, declaredSchemas } from '../../test/harness/protocol/declared-schemas.ts';
import { runAsProgram } from '../run-as-program.ts';
import { kafkaDefinitions } from './kafka-definitions.ts';
import {
  type MessageFile,
  type PlainField,
  type PlainMessage,
  plainDefinition,
  plainSchema,
} from './schema-definitions.ts';

/** Intended differences with their reasons. */
export const INTENDED_DIFFERENCES: Readonly<Record<string, string>> = {
  'InitProducerIdRequest: versions 0-5, Kafka 0-6': 'version 6 (two-phase commit, KIP-939) is unstable in Kafka 4.4',
  'InitProducerIdResponse: versions 0-5, Kafka 0-6': 'has the versions of its request',
  'DescribeGroupsResponse.groups.lastRebalance: unknown to Kafka': 'a tagged field, which other clients skip',
  'ConsumerGroupDescribeResponse.groups.lastRebalance: unknown to Kafka': 'a tagged field, which other clients skip',
  'StreamsGroupDescribeResponse.groups.lastRebalance: unknown to Kafka': 'a tagged field, which other clients skip',
  'ReadShareGroupStateResponse.results.partitions.stateBatches.notBeforeMs: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'WriteShareGroupStateRequest.topics.partitions.stateBatches.notBeforeMs: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.acknowledgementBatches.failure: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.acknowledgementBatches.unattempted: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.acknowledgementBatches.unstarted: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.failure: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.unattempted: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.unstarted: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.acknowledgementBatches.releasedDelivery: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.releasedDelivery: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareGroupHeartbeatRequest.startsAtEarliest: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareGroupMemberMetadataValue.startsAtEarliest: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareFetchRequest.keepsLocks: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.heldOffsets: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareFetchRequest.topics.partitions.acknowledgementBatches.details: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareFetchResponse.responses.partitions.queue: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.details: unknown to Kafka':
    'a tagged field, which Kafka skips',
  'ShareAcknowledgeResponse.responses.partitions.queue: unknown to Kafka': 'a tagged field, which Kafka skips',
  'RemoteLogSegmentMetadataRecord.backfillMs: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareSnapshotValue.stateBatches.notBeforeMs: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ShareUpdateValue.stateBatches.notBeforeMs: unknown to Kafka': 'a tagged field, which Kafka skips',
  'SluiceQueryRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceQueryResponse: unknown to Kafka': 'only for the request above',
  'SluiceExportProgressRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceExportProgressResponse: unknown to Kafka': 'only for the request above',
  'SluiceImportProgressRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceImportProgressResponse: unknown to Kafka': 'only for the request above',
  'SluiceDefineQueueRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceDefineQueueResponse: unknown to Kafka': 'only for the request above',
  'SluiceDescribeQueuesRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceDescribeQueuesResponse: unknown to Kafka': 'only for the request above',
  'SluiceDescribeCompactionRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceDescribeCompactionResponse: unknown to Kafka': 'only for the request above',
  'SluiceAddJobsRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceAddJobsResponse: unknown to Kafka': 'only for the request above',
  'SluiceJobsRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceJobsResponse: unknown to Kafka': 'only for the request above',
  'JobFacts: unknown to Kafka': 'a control record of its own type, which Kafka skips',
  'SluiceMirrorsRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceMirrorsResponse: unknown to Kafka': 'only for the request above',
  'SluiceAlterMirrorRequest: unknown to Kafka': 'only for controllers that announce it',
  'SluiceAlterMirrorResponse: unknown to Kafka': 'only for the request above',
  'SluiceMirrorPeerRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceMirrorPeerResponse: unknown to Kafka': 'only for the request above',
  'SluiceMoveRequest: unknown to Kafka': 'only for controllers that announce it',
  'SluiceMoveResponse: unknown to Kafka': 'only for the request above',
  'SluiceRecordSchemaIdsRequest: unknown to Kafka': 'only for controllers that announce it',
  'SluiceRecordSchemaIdsResponse: unknown to Kafka': 'only for the request above',
  'SluiceRestoreRecordsRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceRestoreRecordsResponse: unknown to Kafka': 'only for the request above',
  'SluiceHoldCommitsRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceHoldCommitsResponse: unknown to Kafka': 'only for the request above',
  'SluiceExportUsersRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceExportUsersResponse: unknown to Kafka': 'only for the request above',
  'SluiceImportUsersRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceImportUsersResponse: unknown to Kafka': 'only for the request above',
  'SluiceReadSchemasRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceReadSchemasResponse: unknown to Kafka': 'only for the request above',
  'SluiceWriteSchemasRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceWriteSchemasResponse: unknown to Kafka': 'only for the request above',
  'SluiceReplicateRequest: unknown to Kafka': 'only for brokers that announce it',
  'SluiceReplicateResponse: unknown to Kafka': 'only for the request above',
  'AlterPartitionRequest.isUnreachable: unknown to Kafka': 'a tagged field, which Kafka skips',
  'AlterPartitionRequest.topics.partitions.successors: unknown to Kafka': 'a tagged field, which Kafka skips',
  'BrokerHeartbeatResponse.sessionTimeoutMs: unknown to Kafka': 'a tagged field, which Kafka skips',
  'BrokerHeartbeatRequest.replicationFactors: unknown to Kafka': 'a tagged field, which Kafka skips',
  'FetchRequest.isPeek: unknown to Kafka': 'a tagged field, which other brokers skip',
  'OffsetFetchRequest.groups.includeTimes: unknown to Kafka': 'a tagged field, which other brokers skip',
  'OffsetFetchResponse.groups.topics.partitions.unchangedSince: unknown to Kafka': 'sent only for includeTimes',
  'OffsetFetchResponse.groups.topics.partitions.stalledSince: unknown to Kafka': 'sent only for includeTimes',
  'OffsetFetchResponse.groups.topics.partitions.isStale: unknown to Kafka': 'sent only for includeTimes',
  'OffsetFetchResponse.groups.topics.partitions.stops: unknown to Kafka': 'sent only for includeTimes',
  'InitializeShareGroupStateRequest.topics.partitions.imported: unknown to Kafka':
    'a tagged field, which other brokers skip',
  'InitializeShareGroupStateResponse.results.partitions.isImported: unknown to Kafka':
    'only for requests with the field above',
  'TransactionLogValue.positions: unknown to Kafka': 'a tagged field, which Kafka skips',
  'TransactionLogValue.lastProducerEpoch: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ApiVersionsResponse.clusterId: unknown to Kafka': 'a tagged field, which Kafka skips',
  'ApiVersionsResponse.maxRequestBytes: unknown to Kafka': 'a tagged field, only for Sluice clients',
  'ApiVersionsResponse.commitsIfAbsent: unknown to Kafka': 'a tagged field, only for Sluice clients',
  'OffsetCommitRequest.ifAbsent: unknown to Kafka': 'a tagged field, only for brokers that announce it',
  'TopicRecord.coordinatorEpochs: unknown to Kafka': 'a tagged field, which other nodes skip',
  'Produce: advertises 0-13, serves 3-13': 'librdkafka disables compression unless the range starts at 0',
};

const MIN_MESSAGES = 30;
const MIN_FIELDS = 300;

export interface Comparison {
  readonly differences: string[];
  messages: number;
  versions: number;
  fields: number;
}

/** Compares a message in all versions that it declares. */
export function compareMessages(ours: PlainMessage, kafka: PlainMessage, result: Comparison): void {
  const { name } = ours;
  if (ours.key !== undefined && ours.key !== kafka.key) {
    result.differences.push(`${name}: key ${ours.key}, Kafka ${kafka.key}`);
  }
  if (formatVersions(ours.versions) !== formatVersions(kafka.versions)) {
    result.differences.push(
      `${name}: versions ${formatVersions(ours.versions)}, Kafka ${formatVersions(kafka.versions)}`,
    );
  }
  result.messages++;
  compareFields(name, ours.fields, kafka.fields, ours.versions, result);
  for (let version = ours.versions.from; version <= ours.versions.to; version++) {
    result.versions++;
    if (includesVersion(ours.flexible, version) !== includesVersion(kafka.flexible, version)) {
      result.differences.push(`${name}: flexible in version ${version} on one side only`);
    }
    compareOrder(name, ours.fields, kafka.fields, version, result);
  }
}

type PlainFields = ReadonlyMap<string, PlainField>;

function compareFields(
  path: string,
  ours: PlainFields,
  kafka: PlainFields,
  versions: VersionRange,
  result: Comparison,
): void {
  for (const name of kafka.keys()) {
    // A field that was removed before the first supported version need not be declared.
    if (!ours.has(name) && overlaps(kafka.get(name)!.versions, versions)) {
      result.differences.push(`${path}.${name}: missing`);
    }
  }
  for (const [name, field] of ours) {
    const theirs = kafka.get(name);
    if (theirs === undefined) result.differences.push(`${path}.${name}: unknown to Kafka`);
    else compareField(`${path}.${name}`, field, theirs, versions, result);
  }
}

function compareField(
  path: string,
  ours: PlainField,
  kafka: PlainField,
  versions: VersionRange,
  result: Comparison,
): void {
  result.fields++;
  for (const aspect of ['kind', 'tag', 'flexible', 'default', 'ignorable'] as const) {
    if (ours[aspect] !== kafka[aspect]) {
      result.differences.push(`${path}: ${aspect} ${ours[aspect]}, Kafka ${kafka[aspect]}`);
    }
  }
  for (const aspect of ['versions', 'nullable', 'tagged'] as const) {
    for (let version = versions.from; version <= versions.to; version++) {
      const exists = includesVersion(ours.versions, version) || includesVersion(kafka.versions, version);
      if (exists && includesVersion(ours[aspect], version) !== includesVersion(kafka[aspect], version)) {
        const [left, right] = [formatVersions(ours[aspect]), formatVersions(kafka[aspect])];
        result.differences.push(`${path}: ${aspect} ${left}, Kafka ${right}`);
        break;
      }
    }
  }
  compareFields(path, ours.fields, kafka.fields, versions, result);
}

/** Fields are encoded in the order of their declaration. */
function compareOrder(path: string, ours: PlainFields, kafka: PlainFields, version: number, result: Comparison): void {
  const [left, right] = [inlineNames(ours, version), inlineNames(kafka, version)];
  if (left.join() !== right.join()) {
    result.differences.push(`${path}: order in version ${version} is ${left.join()}, Kafka ${right.join()}`);
  }
  for (const [name, field] of ours) {
    const theirs = kafka.get(name);
    if (theirs !== undefined) compareOrder(`${path}.${name}`, field.fields, theirs.fields, version, result);
  }
}

function inlineNames(fields: PlainFields, version: number): string[] {
  return [...fields]
    .filter(([, field]) => includesVersion(field.versions, version) && !includesVersion(field.tagged, version))
    .map(([name]) => name);
}

function overlaps(left: VersionRange, right: VersionRange): boolean {
  return Math.max(left.from, right.from) <= Math.min(left.to, right.to);
}

function compareAll(declared: Declared, definitions: ReadonlyMap<string, MessageFile>): Comparison {
  const result: Comparison = { differences: [], messages: 0, versions: 0, fields: 0 };
  const keys = new Map(declared.apis.flatMap((api) => [api.request, api.response].map((schema) => [schema, api.key])));
  for (const schema of declared.messages) {
    const definition = definitions.get(schema.name);
    if (definition === undefined) result.differences.push(`${schema.name}: unknown to Kafka`);
    else compareMessages(plainSchema(schema, keys.get(schema)), plainDefinition(definition), result);
  }
  for (const api of declared.apis) compareApi(api, result);
  return result;
}

function compareApi(api: Api, result: Comparison): void {
  const served = formatVersions(api.request.versions);
  if (api.request.name !== `${api.name}Request` || api.response.name !== `${api.name}Response`) {
    result.differences.push(`${api.name}: has the messages ${api.request.name} and ${api.response.name}`);
  }
  if (formatVersions(api.response.versions) !== served) {
    result.differences.push(
      `${api.name}: responses have versions ${formatVersions(api.response.versions)}, requests ${served}`,
    );
  }
  if (formatVersions(api.advertised) !== served) {
    result.differences.push(`${api.name}: advertises ${formatVersions(api.advertised)}, serves ${served}`);
  }
}

/** Returns unintended differences, and intended ones that no longer exist. */
export function findFaults(differences: readonly string[], deliberate: Readonly<Record<string, string>>): string[] {
  const unknown = differences.filter((difference) => deliberate[difference] === undefined);
  const resolved = Object.keys(deliberate).filter((difference) => !differences.includes(difference));
  return [
    ...unknown,
    ...resolved.map((difference) => `no longer a difference, remove it from INTENDED_DIFFERENCES: ${difference}`),
  ];
}

async function main(): Promise<void> {
  const declared = await declaredSchemas();
  const result = compareAll(declared, await kafkaDefinitions());
  const faults = findFaults(result.differences, INTENDED_DIFFERENCES);
  if (result.messages < MIN_MESSAGES || result.fields < MIN_FIELDS)
    faults.push('too few schemas were found; declaredSchemas() probably misses some');
  for (const fault of faults) console.error(`check-schemas: ${fault}`);
  const { messages, versions, fields } = result;
  console.log(
    `check-schemas: ${messages} messages in ${declared.files} files, ${versions} versions, ${fields} fields, ${faults.length} faults`,
  );
  if (faults.length > 0) process.exitCode = 1;
}

await runAsProgram(import.meta, main);
