/** Rejects unknown options in an application's admin calls. */
import { anything, type Check } from '../../base/arguments.ts';
import { DRY_RUN_OPTIONS, dryRunOption, rejectUnknownOptions, unsupportedDryRun } from '../../base/unknown-options.ts';
import type { Admin } from './admin.ts';
import * as check from './admin-arguments.ts';
import { cutoverSettings, mirrorChange, newMirror, promotionSettings, verifySettings } from './mirror-arguments.ts';

interface Signature {
  readonly isChange: boolean;
  /** One for each argument. The last one describes the settings. */
  readonly checks: readonly Check[];
}

const reads = (...checks: Check[]): Signature => ({ isChange: false, checks });
const changes = (...checks: Check[]): Signature => ({ isChange: true, checks });

/** An argument that has no options. Partitions, offsets and ACLs often come from other calls, with more fields. */
const data = anything;
const call = check.callSettings.check;
const change = check.changeSettings.check;

const SIGNATURES: Readonly<Record<keyof Admin, Signature>> = {
  createTopics: changes(check.newTopics, check.topicCreationSettings.check),
  createTopic: changes(check.newTopic, check.topicCreationSettings.check),
  deleteTopics: changes(data, check.topicDeletionSettings.check),
  deleteTopic: changes(data, check.topicDeletionSettings.check),
  createPartitions: changes(check.newPartitions, check.topicChangeSettings.check),
  listTopics: reads(call),
  describeTopics: reads(data, call),
  describeConfigs: reads(check.configResources, check.describeConfigsSettings.check),
  alterConfigs: changes(check.configChanges, change),
  listConfigResources: reads(data, call),
  describeCluster: reads(call),
  describeVersions: reads(call),
  describeLogDirectories: reads(check.logDirectorySettings.check),
  moveReplicas: changes(data, call),
  reassignPartitions: changes(data, call),
  ongoingReassignments: reads(data, call),
  electLeaders: changes(data, data, call),
  describeFeatures: reads(call),
  updateFeatures: changes(data, change),
  describeQuotas: reads(check.quotaEntity, call),
  alterQuotas: changes(check.quotaChanges, change),
  unregisterBroker: changes(data, call),
  createDelegationToken: changes(check.newDelegationToken, call),
  listDelegationTokens: reads(data, call),
  renewDelegationToken: changes(data, data, call),
  expireDelegationToken: changes(data, data, call),
  listGroups: reads(check.listGroupsSettings.check),
  describeGroup: reads(data, call),
  deleteGroups: changes(data, call),
  deleteGroupOffsets: changes(data, data, call),
  listOffsets: reads(data, check.listOffsetsSettings.check),
  deleteRecords: changes(data, call),
  describeProducers: reads(data, call),
  offsetsForLeaderEpochs: reads(data, call),
  groupOffsets: reads(data, call),
  commitGroupOffsets: changes(data, data, call),
  describeAcls: reads(check.aclFilter, call),
  createAcls: changes(data, call),
  deleteAcls: changes(check.aclFilters, call),
  listUsers: reads(call),
  createUsers: changes(check.newUsers, call),
  deleteUsers: changes(check.users, call),
  describeTieredStorage: reads(check.logDirectorySettings.check),
  // It rejects every unknown option itself.
  createQueue: changes(data, data),
  describeQueue: reads(data, call),
  listDeadLetters: reads(data, check.listDeadLettersSettings.check),
  resetShareGroupOffsets: changes(data, data, call),
  deleteShareGroupOffsets: changes(data, data, call),
  redriveDeadLetters: changes(check.redriveRequest),
  groupLag: reads(data, check.groupLagSettings.check),
  planMirror: reads(newMirror, call),
  createMirror: changes(newMirror, call),
  listMirrors: reads(call),
  describeMirror: reads(data, call),
  alterMirror: changes(data, mirrorChange, call),
  pauseMirror: changes(data, call),
  resumeMirror: changes(data, call),
  verifyMirror: reads(data, verifySettings.check),
  promoteMirror: changes(data, promotionSettings.check),
  failOverMirror: changes(data, cutoverSettings.check),
  deleteMirror: changes(data, call),
};

/** The fields of results that an application may pass to another call, by subject. */
const RETURNED_FIELDS = Object.values({
  outcomes: ['ok', 'error'],
  topics: ['id', 'internal', 'partitions', 'replicationFactor'],
  configs: ['entries'],
  quotas: ['quotas'],
  users: ['iterations'],
  tokens: ['hmac', 'requester', 'issued', 'expires', 'maxTime'],
}).flat();

/** Throws INVALID_OPTION for an unknown option, or for a request for a dry run that the call would ignore. */
export function checkAdminOptions(method: keyof Admin, values: readonly unknown[]): void {
  const { isChange, checks } = SIGNATURES[method];
  const last = checks.length - 1;
  const settings = Object.keys(checks[last]!.members ?? {});
  const supported = DRY_RUN_OPTIONS.find((option) => settings.includes(option));
  if (isChange) {
    // The method itself checks the value of the option that it supports.
    const ignored = values
      .map((value, index) =>
        index === last && supported !== undefined ? { ...Object(value), [supported]: false } : value,
      )
      .map(dryRunOption)
      .find(Boolean);
    if (ignored !== undefined) throw unsupportedDryRun(method, ignored, supported);
  }
  for (const [index, each] of checks.entries())
    rejectUnknownOptions(values[index], each, index < last ? { returned: RETURNED_FIELDS, settings } : undefined);
}
