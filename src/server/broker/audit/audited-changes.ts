/** For each mutating API, extracts the changes to audit from the request and response, leaving out secrets. */

import type { LogFields } from '../../../common/base/logging/logger.ts';
import { HIDDEN } from '../../../common/base/text/url-credentials.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { addRaftVoter } from '../../../common/protocol/apis/add-raft-voter.ts';
import { alterClientQuotas } from '../../../common/protocol/apis/alter-client-quotas.ts';
import { alterConfigs } from '../../../common/protocol/apis/alter-configs.ts';
import { alterPartitionReassignments } from '../../../common/protocol/apis/alter-partition-reassignments.ts';
import { alterReplicaLogDirs } from '../../../common/protocol/apis/alter-replica-log-dirs.ts';
import { alterUserScramCredentials } from '../../../common/protocol/apis/alter-user-scram-credentials.ts';
import { createAcls } from '../../../common/protocol/apis/create-acls.ts';
import { createDelegationToken } from '../../../common/protocol/apis/create-delegation-token.ts';
import { createPartitions } from '../../../common/protocol/apis/create-partitions.ts';
import { createTopics } from '../../../common/protocol/apis/create-topics.ts';
import { deleteAcls } from '../../../common/protocol/apis/delete-acls.ts';
import { deleteGroups } from '../../../common/protocol/apis/delete-groups.ts';
import { deleteRecords } from '../../../common/protocol/apis/delete-records.ts';
import { deleteTopics } from '../../../common/protocol/apis/delete-topics.ts';
import { electLeaders } from '../../../common/protocol/apis/elect-leaders.ts';
import { expireDelegationToken } from '../../../common/protocol/apis/expire-delegation-token.ts';
import { incrementalAlterConfigs } from '../../../common/protocol/apis/incremental-alter-configs.ts';
import { offsetCommit } from '../../../common/protocol/apis/offset-commit.ts';
import { offsetDelete } from '../../../common/protocol/apis/offset-delete.ts';
import { removeRaftVoter } from '../../../common/protocol/apis/remove-raft-voter.ts';
import { renewDelegationToken } from '../../../common/protocol/apis/renew-delegation-token.ts';
import { sluiceDefineQueue } from '../../../common/protocol/apis/sluice-define-queue.ts';
import { sluiceExportUsers } from '../../../common/protocol/apis/sluice-export-users.ts';
import { sluiceImportProgress } from '../../../common/protocol/apis/sluice-import-progress.ts';
import { sluiceImportUsers } from '../../../common/protocol/apis/sluice-import-users.ts';
import { JobAction, sluiceJobs } from '../../../common/protocol/apis/sluice-jobs.ts';
import { MAX_MIRROR_BODY_BYTES, onlyDescribes, sluiceMirrors } from '../../../common/protocol/apis/sluice-mirrors.ts';
import { sluiceRestoreRecords } from '../../../common/protocol/apis/sluice-restore-records.ts';
import { unregisterBroker } from '../../../common/protocol/apis/unregister-broker.ts';
import { unregisterController } from '../../../common/protocol/apis/unregister-controller.ts';
import { updateFeatures } from '../../../common/protocol/apis/update-features.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, Fields } from '../../../common/protocol/schema.ts';
import {
  ANY,
  CLUSTER_NAME,
  MATCH,
  nameOfCode,
  PatternType,
  Permission,
  ResourceType,
} from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { ALTER_OPERATION } from '../../config/alter.ts';
import { findBrokerOption } from '../../config/broker-options.ts';
import { shownValue } from '../../config/hidden-values.ts';
import { parseStored } from '../../config/mirrors.ts';
import { BROKER_LOGGER, RESOURCE_TYPE } from '../../metadata/config-resource.ts';

export interface Change {
  readonly resourceType: string;
  readonly resourceName: string | null;
  readonly errorCode: number;
  readonly details?: (() => LogFields) | undefined;
}

export type TopicNames = (id: Uuid) => string | undefined;
export type ChangesOf = (request: unknown, response: unknown, topicName: TopicNames) => Change[];

function audited<Req extends Fields, Res extends Fields>(
  api: Api<Req, Res>,
  changesOf: (request: DecodedFields<Req>, response: DecodedFields<Res>, topicName: TopicNames) => Change[],
): [number, ChangesOf] {
  return [api.key, changesOf as ChangesOf];
}

function change(
  resourceType: string,
  resourceName: string | null,
  errorCode: number,
  details?: () => LogFields,
): Change {
  return { resourceType, resourceName, errorCode, details };
}

/** By API key. */
export const AUDITED_CHANGES: ReadonlyMap<number, ChangesOf> = new Map([
  audited(createTopics, (request, response) => {
    const errorOf = errorsBy(response.topics, ({ name }) => name);
    return request.topics.map(({ name, numPartitions: partitions, replicationFactor, configs }) =>
      change('topic', name, errorOf(name), () => ({
        partitions,
        replicationFactor,
        configs: shownConfigs(RESOURCE_TYPE.TOPIC, configs, errorOf(name)),
      })),
    );
  }),
  audited(sluiceDefineQueue, ({ topic, groupId, topicConfigs, groupConfigs }, { errorCode, whyNot }) => {
    if (whyNot !== null) return [];
    const details = (type: number, configs: readonly Config[]) => () => ({
      configs: shownConfigs(type, configs, errorCode),
    });
    const ofTopic = change('topic', topic, errorCode, details(RESOURCE_TYPE.TOPIC, topicConfigs));
    if (groupId === null) return [ofTopic];
    return [ofTopic, change('group', groupId, errorCode, details(RESOURCE_TYPE.GROUP, groupConfigs))];
  }),
  audited(sluiceJobs, ({ topic, partition, groupId, action, ids, schedule, offset }, { errorCode }) => [
    action === JobAction.rewind
      ? change('group', groupId, errorCode, () => ({ topic, partition, rewind: offset }))
      : change('topic', topic, errorCode, () => ({
          partition,
          [nameOfCode(JobAction, action)]: action === JobAction.schedule ? schedule?.name : ids,
        })),
  ]),
  audited(deleteTopics, (_, { responses }, topicName) =>
    responses.map(({ name, topicId, errorCode }) => change('topic', name ?? topicName(topicId) ?? topicId, errorCode)),
  ),
  audited(createPartitions, ({ topics }, { results }) => {
    const errorOf = errorsBy(results, ({ name }) => name);
    return topics.map(({ name, count }) => change('topic', name, errorOf(name), () => ({ partitions: count })));
  }),
  audited(deleteRecords, (request, response) => {
    const errorOf = partitionErrors(response.topics, ({ name }) => name);
    return request.topics.flatMap(({ name, partitions }) =>
      byError(partitions, ({ partitionIndex }) => errorOf(name, partitionIndex)).map(([errorCode, some]) =>
        change('topic', name, errorCode, () => ({ beforeOffsets: byPartition(some, ({ offset }) => offset) })),
      ),
    );
  }),
  audited(alterConfigs, ({ resources }, { responses }) => configChanges(resources, responses)),
  audited(incrementalAlterConfigs, ({ resources }, { responses }) => configChanges(resources, responses)),
  audited(createAcls, ({ creations }, { results }) =>
    creations.map((acl, at) => aclChange({ ...acl, patternType: acl.resourcePatternType }, errorAt(results, at))),
  ),
  audited(deleteAcls, ({ filters }, { filterResults }) =>
    filters.flatMap((filter, at) => {
      const errorCode = errorAt(filterResults, at);
      if (errorCode === ErrorCode.NONE)
        return filterResults[at]!.matchingAcls.map((acl) => aclChange(acl, acl.errorCode));
      const {
        resourceTypeFilter: resourceType,
        resourceNameFilter: resourceName,
        patternTypeFilter: patternType,
      } = filter;
      const { principalFilter: principal, hostFilter: host } = filter;
      return aclChange({ ...filter, resourceType, resourceName, patternType, principal, host }, errorCode);
    }),
  ),
  audited(alterUserScramCredentials, ({ deletions, upsertions }, { results }) => {
    const errorOf = errorsBy(results, ({ user }) => user);
    const userChange = (kind: string, { name, mechanism }: { readonly name: string; readonly mechanism: number }) =>
      change('user', name, errorOf(name), () => ({ [kind]: SCRAM_MECHANISMS[mechanism] ?? mechanism }));
    return [
      ...deletions.map((each) => userChange('delete', each)),
      ...upsertions.map((each) => userChange('set', each)),
    ];
  }),
  // Audited although it changes nothing, because it discloses secrets.
  audited(sluiceExportUsers, (_, { errorCode, credentials }) => [
    change('cluster', CLUSTER_NAME, errorCode, () => ({ credentials: credentials.length })),
  ]),
  audited(sluiceImportUsers, ({ credentials }, { errorCode, keptUsers }) => {
    const kept = new Set(keptUsers);
    return credentials.map(({ name, mechanism }) =>
      change('user', name, errorCode, () => ({
        [kept.has(name) ? 'keep' : 'set']: SCRAM_MECHANISMS[mechanism] ?? mechanism,
      })),
    );
  }),
  // One line per partition and per denial, rather than one per chunk of records.
  audited(sluiceRestoreRecords, ({ topicId, partition, restoreId, isLast }, { errorCode, endOffset }, topicName) => {
    const isDenied =
      errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED || errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (!isLast && !isDenied) return [];
    return [
      change('topic', topicName(topicId) ?? topicId, errorCode, () => ({ partition, backup: restoreId, endOffset })),
    ];
  }),
  audited(sluiceImportProgress, ({ groupId, progress }, { errorCode }) =>
    progress.length === 0 ? [] : [change('group', groupId, errorCode, () => ({ partitions: progress.length }))],
  ),
  audited(sluiceMirrors, ({ action, body }, { errorCode, isRepeated }) => {
    if (onlyDescribes(action) || isRepeated || errorCode === ErrorCode.NOT_COORDINATOR) return [];
    const { name, from, topics, exclude, acls, reverse, login, dryRun } =
      parseStored<Record<string, unknown>>(body.toString('utf8', 0, MAX_MIRROR_BODY_BYTES)) ?? {};
    // The body also contains credentials, and a malformed address may contain a password.
    const shown = (value: unknown) => (typeof value === 'string' && !value.includes('@') ? value : undefined);
    const patterns = (list: unknown) => (Array.isArray(list) ? list.map(shown).join(',') : undefined);
    return [
      change('mirror', shown(name) ?? null, errorCode, () => ({
        command: action,
        from: shown(from),
        topics: patterns(topics),
        exclude: patterns(exclude),
        ...(acls === true && { acls }),
        ...(reverse === true && { reverse }),
        ...(login !== undefined && { login: HIDDEN }),
        dryRun: dryRun === true,
      })),
    ];
  }),
  audited(alterClientQuotas, (request, response) => {
    const errorOf = errorsBy(response.entries, ({ entity }) => entityText(entity));
    return request.entries.map(({ entity, ops }) =>
      change('quota', entityText(entity), errorOf(entityText(entity)), () => ({
        quotas: Object.fromEntries(ops.map(({ key, value, remove }) => [key, remove ? null : value])),
      })),
    );
  }),
  audited(offsetCommit, ({ groupId, ifAbsent, topics }, response, topicName) => {
    const nameOf = ({ name, topicId }: { readonly name: string; readonly topicId: Uuid }): string =>
      topicId === ZERO_UUID ? name : (topicName(topicId) ?? topicId);
    const errorOf = partitionErrors(response.topics, nameOf);
    return topics.flatMap((topic) =>
      byError(topic.partitions, ({ partitionIndex }) => errorOf(nameOf(topic), partitionIndex)).map(
        ([errorCode, some]) =>
          change('group', groupId, errorCode, () => ({
            topic: nameOf(topic),
            offsets: byPartition(some, ({ committedOffset }) => committedOffset),
            ...(ifAbsent && { ifAbsent }),
          })),
      ),
    );
  }),
  audited(offsetDelete, ({ groupId, topics }, response) => {
    const errorOf = partitionErrors(response.topics, ({ name }) => name);
    return topics.flatMap(({ name, partitions }) =>
      byError(partitions, ({ partitionIndex }) => response.errorCode || errorOf(name, partitionIndex)).map(
        ([errorCode, some]) =>
          change('group', groupId, errorCode, () => ({
            topic: name,
            partitions: some.map((each) => each.partitionIndex),
          })),
      ),
    );
  }),
  audited(deleteGroups, (_, { results }) =>
    results.map(({ groupId, errorCode }) => change('group', groupId, errorCode)),
  ),
  audited(alterPartitionReassignments, ({ topics }, response) => {
    const errorOf = partitionErrors(response.responses, ({ name }) => name);
    return topics.flatMap(({ name, partitions }) =>
      byError(partitions, ({ partitionIndex }) => response.errorCode || errorOf(name, partitionIndex)).map(
        ([errorCode, some]) =>
          change('topic', name, errorCode, () => ({ replicas: byPartition(some, ({ replicas }) => replicas) })),
      ),
    );
  }),
  audited(alterReplicaLogDirs, ({ dirs }, { results }) => {
    const errorOf = partitionErrors(results, ({ topicName }) => topicName);
    return dirs.flatMap(({ path, topics }) =>
      topics.flatMap(({ name, partitions }) =>
        byError(partitions, (index) => errorOf(name, index)).map(([errorCode, some]) =>
          change('topic', name, errorCode, () => ({ directory: path, partitions: some })),
        ),
      ),
    );
  }),
  audited(electLeaders, ({ electionType }, response) => {
    const election = electionType === 0 ? 'preferred' : 'unclean';
    if (response.errorCode !== ErrorCode.NONE) return [clusterChange(response.errorCode, () => ({ election }))];
    return response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      byError(partitionResult, ({ errorCode }) => errorCode)
        .filter(([errorCode]) => errorCode !== ErrorCode.ELECTION_NOT_NEEDED)
        .map(([errorCode, some]) =>
          change('topic', topic, errorCode, () => ({
            election,
            partitions: some.map(({ partitionId }) => partitionId),
          })),
        ),
    );
  }),
  audited(updateFeatures, ({ featureUpdates }, { errorCode, results }) => {
    // From version 2, feature updates are atomic.
    const errorOf = results.length === 0 ? () => errorCode : errorsBy(results, ({ feature }) => feature);
    return featureUpdates.map(({ feature, maxVersionLevel: level }) =>
      change('feature', feature, errorCode || errorOf(feature), () => ({ level })),
    );
  }),
  audited(unregisterBroker, ({ brokerId }, { errorCode }) => [change('broker', String(brokerId), errorCode)]),
  audited(unregisterController, ({ controllerId }, { errorCode }) => [
    change('controller', String(controllerId), errorCode),
  ]),
  audited(addRaftVoter, ({ voterId }, { errorCode }) => [change('controller', String(voterId), errorCode)]),
  audited(removeRaftVoter, ({ voterId }, { errorCode }) => [change('controller', String(voterId), errorCode)]),
  audited(createDelegationToken, ({ ownerPrincipalName }, { errorCode, tokenId, principalName }) => [
    change('delegationToken', tokenId || null, errorCode, () => ({ owner: principalName || ownerPrincipalName })),
  ]),
  // These requests identify a token only by its HMAC, which is secret.
  audited(renewDelegationToken, (_, response) => [tokenChange(response)]),
  audited(expireDelegationToken, (_, response) => [tokenChange(response)]),
]);

const SCRAM_MECHANISMS: Readonly<Record<number, string>> = { 1: 'SCRAM-SHA-256', 2: 'SCRAM-SHA-512' };

interface Result {
  readonly errorCode: number;
}

/** A change that the response does not mention counts as one that has timed out. */
const UNANSWERED = ErrorCode.REQUEST_TIMED_OUT;

function errorsBy<R extends Result>(results: readonly R[], keyOf: (result: R) => string): (key: string) => number {
  const codes = new Map(results.map((result) => [keyOf(result), result.errorCode]));
  return (key) => codes.get(key) ?? UNANSWERED;
}

function errorAt(results: readonly Result[], at: number): number {
  return results[at]?.errorCode ?? UNANSWERED;
}

function partitionErrors<T extends { readonly partitions: readonly (Result & { readonly partitionIndex: number })[] }>(
  topics: readonly T[],
  nameOf: (topic: T) => string,
): (topic: string, partition: number) => number {
  const codes = new Map<string, Map<number, number>>();
  for (const topic of topics) {
    const own = codes.get(nameOf(topic)) ?? new Map<number, number>();
    for (const { partitionIndex, errorCode } of topic.partitions) own.set(partitionIndex, errorCode);
    codes.set(nameOf(topic), own);
  }
  return (topic, partition) => codes.get(topic)?.get(partition) ?? UNANSWERED;
}

/** The partitions of a topic share a line if they have the same result. */
function byError<T>(items: readonly T[], errorOf: (item: T) => number): [errorCode: number, items: T[]][] {
  const groups = new Map<number, T[]>();
  for (const item of items) {
    const errorCode = errorOf(item);
    if (!groups.has(errorCode)) groups.set(errorCode, []);
    groups.get(errorCode)!.push(item);
  }
  return [...groups];
}

function byPartition<T extends { readonly partitionIndex: number }>(items: readonly T[], value: (item: T) => unknown) {
  return Object.fromEntries(items.map((item) => [item.partitionIndex, value(item)]));
}

function clusterChange(errorCode: number, details: () => LogFields): Change {
  return change('cluster', CLUSTER_NAME, errorCode, details);
}

function tokenChange({ errorCode, expiryTimestampMs }: Result & { readonly expiryTimestampMs: number }): Change {
  return change('delegationToken', null, errorCode, () => ({ expiryTimestampMs }));
}

interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

interface Config {
  readonly name: string;
  readonly value: string | null;
  readonly configOperation?: number;
}

function configChanges(
  resources: readonly (ConfigResource & { readonly configs: readonly Config[] })[],
  responses: readonly (ConfigResource & Result)[],
): Change[] {
  const keyOf = ({ resourceType, resourceName }: ConfigResource): string => `${resourceType} ${resourceName}`;
  const errorOf = errorsBy(responses, keyOf);
  return resources.map((resource) => {
    const { resourceType, resourceName, configs } = resource;
    const errorCode = errorOf(keyOf(resource));
    const type = nameOfCode({ ...RESOURCE_TYPE, BROKER_LOGGER }, resourceType)
      .toLowerCase()
      .replace(/_(.)/, (_, letter: string) => letter.toUpperCase());
    return change(type, resourceName, errorCode, () => ({ configs: shownConfigs(resourceType, configs, errorCode) }));
  });
}

function shownConfigs(resourceType: number, configs: readonly Config[], errorCode: number): LogFields {
  const shown = ({ name, value, configOperation = ALTER_OPERATION.SET }: Config): unknown => {
    if (value === null || configOperation === ALTER_OPERATION.DELETE) return null;
    // An unknown name that the broker rejected may be a misspelled password option.
    const isKnown = resourceType !== RESOURCE_TYPE.BROKER || findBrokerOption(name) !== undefined;
    const text = isKnown || errorCode === ErrorCode.NONE ? shownValue(name, value) : HIDDEN;
    return configOperation === ALTER_OPERATION.SET
      ? text
      : { [nameOfCode(ALTER_OPERATION, configOperation).toLowerCase()]: text };
  };
  return Object.fromEntries(configs.map((config) => [config.name, shown(config)]));
}

interface AclFields {
  readonly resourceType: number;
  readonly resourceName: string | null;
  readonly patternType: number;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

function aclChange(acl: AclFields, errorCode: number): Change {
  const nameOf = (codes: Readonly<Record<string, number>>, code: number): string =>
    nameOfCode({ any: ANY, ...codes }, code);
  return change(nameOf(ResourceType, acl.resourceType), acl.resourceName, errorCode, () => ({
    pattern: nameOf({ match: MATCH, ...PatternType }, acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: nameOf(Operation, acl.operation),
    permission: nameOf(Permission, acl.permissionType),
  }));
}

function entityText(entity: readonly { readonly entityType: string; readonly entityName: string | null }[]): string {
  return entity
    .map(({ entityType, entityName }) => `${entityType}=${entityName ?? '<default>'}`)
    .sort()
    .join(',');
}
