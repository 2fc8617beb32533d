/** The resource types and operations of ACLs, and their text in the console. */
import type { Acl } from '../../api/api-types.ts';

interface ResourceType {
  readonly label: string;
  readonly many: string;
  readonly operations: readonly string[];
}

const CONFIGS = ['describeConfigs', 'alterConfigs'];

export const RESOURCE_TYPES: Readonly<Record<string, ResourceType>> = {
  topic: {
    label: 'Topic',
    many: 'topics',
    operations: ['read', 'write', 'create', 'delete', 'alter', 'describe', ...CONFIGS, 'all'],
  },
  group: { label: 'Group', many: 'groups', operations: ['read', 'describe', 'delete', ...CONFIGS, 'all'] },
  transactionalId: {
    label: 'Transactional id',
    many: 'transactional ids',
    operations: ['write', 'describe', 'twoPhaseCommit', 'all'],
  },
  cluster: {
    label: 'Cluster',
    many: 'clusters',
    operations: ['create', 'alter', 'describe', 'clusterAction', 'idempotentWrite', ...CONFIGS, 'all'],
  },
  delegationToken: { label: 'Delegation token', many: 'delegation tokens', operations: ['describe', 'all'] },
  user: { label: 'Tokens of a user', many: 'tokens of users', operations: ['createTokens', 'describeTokens', 'all'] },
};

export const CLUSTER_NAME = 'kafka-cluster';

/** `describeConfigs` becomes `describe configs`. */
export function operationText(operation: string): string {
  return operation.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

/** What an ACL allows or denies, such as `read on topic orders`. */
export function ruleText(acl: Acl): string {
  return `${acl.operation === 'all' ? 'everything' : operationText(acl.operation)} on ${resourceText(acl)}`;
}

function resourceText({ resourceType, resourceName, patternType }: Acl): string {
  const { label, many } = RESOURCE_TYPES[resourceType] ?? { label: resourceType, many: resourceType };
  if (resourceType === 'cluster') return 'cluster';
  if (patternType === 'prefixed') return `${many} that begin with ${resourceName}`;
  return resourceName === '*' ? `all ${many}` : `${label.toLowerCase()} ${resourceName}`;
}
