/**
 * ACLs, SCRAM credentials, client quotas and delegation tokens in the znodes that Kafka 3 has for them. One znode has all
 * ACLs of a resource, or all credentials and quotas of a user. Sluice adds the id of each ACL.
 */
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { PatternType, Permission, ResourceType } from '../../../../../common/security/acl-types.ts';
import { Operation as AclOperation } from '../../../../../common/security/operations.ts';
import type { Operation } from '../../../../zookeeper/zookeeper.ts';
import { type MetadataRecord, newRecord } from '../../../records.ts';
import {
  type AccessControlEntry,
  type ClientQuota,
  type DelegationToken,
  type ScramCredential,
  type SecurityImage,
  securityRecords,
} from '../../../security-image.ts';
import { corruptZnode, JsonFields } from './json-fields.ts';
import { configData, configResource, entityZnode, NO_DATA, readConfig } from './znodes.ts';

export const USERS = '/config/users';
export const CLIENTS = '/config/clients';
export const ADDRESSES = '/config/ips';
export const TOKENS = '/delegation_token/tokens';
const LITERAL_ACLS = '/kafka-acl';
const PREFIXED_ACLS = '/kafka-acl-extended/prefixed';

const RESOURCE_FOLDERS = namesByCode(ResourceType);
const OPERATIONS = namesByCode(AclOperation);
const PERMISSIONS = namesByCode(Permission);
const MECHANISMS: ReadonlyMap<number, string> = new Map([
  [1, 'SCRAM-SHA-256'],
  [2, 'SCRAM-SHA-512'],
]);

/** The parent znodes of ACLs, with their resource and pattern types. */
export const ACL_FOLDERS: readonly {
  readonly path: string;
  readonly resourceType: number;
  readonly patternType: number;
}[] = [...RESOURCE_FOLDERS].flatMap(([resourceType, folder]) => [
  { path: `${LITERAL_ACLS}/${folder}`, resourceType, patternType: PatternType.literal },
  { path: `${PREFIXED_ACLS}/${folder}`, resourceType, patternType: PatternType.prefixed },
]);

/** Parents come before their children. */
export const SECURITY_PATHS: readonly string[] = [
  LITERAL_ACLS,
  '/kafka-acl-extended',
  PREFIXED_ACLS,
  ...ACL_FOLDERS.map(({ path }) => path),
  '/delegation_token',
  TOKENS,
];

/** Names by code, as Kafka writes them: `transactionalId` is `TransactionalId`. */
function namesByCode(codes: Readonly<Record<string, number>>): ReadonlyMap<number, string> {
  return new Map(Object.entries(codes).map(([name, code]) => [code, `${name[0]!.toUpperCase()}${name.slice(1)}`]));
}

function codeOf(names: ReadonlyMap<number, string>, name: string, path: string): number {
  const found = [...names].find(([, each]) => each.toLowerCase() === name.toLowerCase());
  if (found === undefined) throw corruptZnode(path, `${name} is unknown`);
  return found[0];
}

/** The data of all znodes for the image, by path. */
export function securityZnodes(image: SecurityImage): ReadonlyMap<string, Buffer> {
  const znodes = new Map<string, Buffer>();
  for (const [path, entries] of Map.groupBy(image.acls.values(), aclPath)) znodes.set(path, aclData(entries));
  const configs = new Map<string, [string, string][]>();
  const add = (path: string, name: string, value: string): void => {
    configs.getOrInsert(path, []).push([name, value]);
  };
  for (const each of image.scramCredentials.values()) add(...scramConfig(each));
  for (const quota of image.clientQuotas.values()) add(quotaPath(quota), quota.key, String(quota.value));
  for (const [path, values] of configs) {
    const [, user] = /^(.*)\/clients\/[^/]+$/.exec(path) ?? [];
    if (user !== undefined && user !== '/config') {
      znodes.set(`${user}/clients`, NO_DATA);
      if (!configs.has(user)) znodes.set(user, configData(new Map()));
    }
    znodes.set(path, configData(new Map(values.sort(([left], [right]) => (left < right ? -1 : 1)))));
  }
  for (const token of image.delegationTokens.values()) znodes.set(tokenPath(token), tokenData(token));
  return znodes;
}

/** The operations that turn one set of znodes into another. Parents are created before and deleted after their children. */
export function* znodeChanges(
  before: ReadonlyMap<string, Buffer>,
  after: ReadonlyMap<string, Buffer>,
): Generator<readonly Operation[]> {
  for (const path of [...after.keys()].sort()) {
    const data = after.get(path)!;
    const previous = before.get(path);
    if (previous === undefined) yield [{ kind: 'create', path, data }];
    else if (!previous.equals(data)) yield [{ kind: 'setData', path, data }];
  }
  for (const path of [...before.keys()].sort().reverse()) {
    if (!after.has(path)) yield [{ kind: 'delete', path }];
  }
}

/** The records of the image that are stored in a znode. */
export function recordsAt(image: SecurityImage, path: string): MetadataRecord[] {
  return [...securityRecords(image)].filter((record) => pathOf(record) === path);
}

function pathOf(record: MetadataRecord): string | undefined {
  switch (record.kind) {
    case 'accessControlEntry':
      return aclPath(record.value);
    case 'userScramCredential':
      return scramConfig(record.value)[0];
    case 'clientQuota':
      return quotaPath(record.value);
    case 'delegationToken':
      return tokenPath(record.value);
    default:
      return undefined;
  }
}

// ACLs

/** Kafka uses the resource name verbatim. A name that is not a valid znode name is encoded. */
function aclPath({ resourceType, resourceName, patternType }: AccessControlEntry): string {
  const folder = ACL_FOLDERS.find((each) => each.resourceType === resourceType && each.patternType === patternType);
  return `${folder?.path ?? LITERAL_ACLS}/${isZnodeName(resourceName) ? resourceName : entityZnode(resourceName)}`;
}

/** Reverses the encoding of `aclPath`, for a znode whose data is unreadable. */
function aclResourceName(znodeName: string): string {
  const decoded = configResource(znodeName);
  return decoded !== undefined && !isZnodeName(decoded) && entityZnode(decoded) === znodeName ? decoded : znodeName;
}

function isZnodeName(name: string): boolean {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: ZooKeeper rejects them.
  return !/^\.{1,2}$|[/\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/.test(name);
}

function aclData(entries: readonly AccessControlEntry[]): Buffer {
  const { resourceName } = entries[0]!;
  const acls = [...entries]
    .sort((left, right) => (left.id < right.id ? -1 : 1))
    .map(({ id, principal, host, operation, permissionType }) => ({
      principal,
      permissionType: PERMISSIONS.get(permissionType),
      operation: OPERATIONS.get(operation),
      host,
      id,
    }));
  const name = isZnodeName(resourceName) ? {} : { resource_name: resourceName };
  return Buffer.from(JSON.stringify({ version: 1, acls, ...name }));
}

/** `newId` creates ids for ACLs that Kafka has written. */
export function readAcls(
  folder: (typeof ACL_FOLDERS)[number],
  znodeName: string,
  data: Buffer,
  newId: () => Uuid,
): MetadataRecord[] {
  const path = `${folder.path}/${znodeName}`;
  const fields = JsonFields.parse(path, data);
  const resourceName = fields.textOr('resource_name', znodeName);
  return fields
    .require('acls')
    .objects('acls')
    .map((entry) =>
      newRecord('accessControlEntry', {
        id: entry.textOr('id', undefined) ?? newId(),
        resourceType: folder.resourceType,
        resourceName,
        patternType: folder.patternType,
        principal: entry.text('principal'),
        host: entry.textOr('host', '*'),
        operation: codeOf(OPERATIONS, entry.text('operation'), path),
        permissionType: codeOf(PERMISSIONS, entry.text('permissionType'), path),
      }),
    );
}

/** Replaces unreadable ACLs: only super users can use the resource until an operator sets its ACLs again. */
export function denyAll(folder: (typeof ACL_FOLDERS)[number], znodeName: string, id: Uuid): MetadataRecord {
  const resourceName = aclResourceName(znodeName);
  const { resourceType, patternType } = folder;
  return newRecord('accessControlEntry', {
    id,
    resourceType,
    resourceName,
    patternType,
    principal: 'User:*',
    host: '*',
    operation: AclOperation.all,
    permissionType: Permission.deny,
  });
}

// Users, clients and IP addresses

function scramConfig(credential: ScramCredential): [path: string, name: string, value: string] {
  const { name, mechanism, salt, storedKey, serverKey, iterations } = credential;
  const fields = {
    salt: salt.toString('base64'),
    stored_key: storedKey.toString('base64'),
    server_key: serverKey.toString('base64'),
    iterations,
  };
  const value = Object.entries(fields).map(([key, field]) => `${key}=${field}`);
  return [`${USERS}/${entityZnode(name)}`, MECHANISMS.get(mechanism) ?? String(mechanism), value.join(',')];
}

function quotaPath({ entity }: Pick<ClientQuota, 'entity'>): string {
  const names = new Map(entity.map(({ entityType, entityName }) => [entityType, entityZnode(entityName ?? '')]));
  const [user, client, address] = [names.get('user'), names.get('client-id'), names.get('ip')];
  if (address !== undefined) return `${ADDRESSES}/${address}`;
  if (user === undefined) return `${CLIENTS}/${client}`;
  return client === undefined ? `${USERS}/${user}` : `${USERS}/${user}/clients/${client}`;
}

type Entity = ClientQuota['entity'];

/** Reads the credentials and quotas in the znode of an entity. */
export function readEntity(path: string, entity: Entity, data: Buffer): MetadataRecord[] {
  return [...readConfig(path, data)].map(([key, value]) => {
    const mechanism = [...MECHANISMS].find(([, name]) => name === key)?.[0];
    if (mechanism !== undefined) return readScram(path, entity[0]?.entityName ?? '', mechanism, value);
    const limit = Number(value);
    if (value.trim() === '' || !Number.isFinite(limit)) throw corruptZnode(path, `${key} is not a number`);
    return newRecord('clientQuota', { entity, key, value: limit, remove: false });
  });
}

/** The entity that the name of a znode stands for. */
export function entityOf(entityType: string, znodeName: string, path: string): Entity[number] {
  const name = configResource(znodeName);
  if (name === undefined) throw corruptZnode(path, 'its name is not encoded correctly');
  return { entityType, entityName: name === '' ? null : name };
}

function readScram(path: string, name: string, mechanism: number, value: string): MetadataRecord {
  const fields = new Map(
    value.split(',').map((part): [string, string] => {
      const equals = part.indexOf('=');
      return [part.slice(0, equals), part.slice(equals + 1)];
    }),
  );
  const binary = (field: string): Buffer => {
    const text = fields.get(field);
    if (text === undefined) throw corruptZnode(path, `${field} is missing`);
    return Buffer.from(text, 'base64');
  };
  const iterations = Number(fields.get('iterations'));
  if (!Number.isSafeInteger(iterations)) throw corruptZnode(path, 'iterations is not a number');
  return newRecord('userScramCredential', {
    name,
    mechanism,
    salt: binary('salt'),
    storedKey: binary('stored_key'),
    serverKey: binary('server_key'),
    iterations,
  });
}

// Delegation tokens

function tokenPath({ tokenId }: Pick<DelegationToken, 'tokenId'>): string {
  return `${TOKENS}/${tokenId}`;
}

function tokenData(token: DelegationToken): Buffer {
  const { owner, requester, renewers, issueTimestamp, maxTimestamp, expirationTimestamp, tokenId } = token;
  const times = { issueTimestamp, maxTimestamp, expiryTimestamp: expirationTimestamp };
  return Buffer.from(JSON.stringify({ version: 3, owner, tokenRequester: requester, renewers, ...times, tokenId }));
}

export function readToken(path: string, data: Buffer): MetadataRecord {
  const fields = JsonFields.parse(path, data);
  const owner = fields.text('owner');
  return newRecord('delegationToken', {
    owner,
    requester: fields.textOr('tokenRequester', owner),
    renewers: fields.texts('renewers'),
    issueTimestamp: fields.number('issueTimestamp'),
    maxTimestamp: fields.number('maxTimestamp'),
    expirationTimestamp: fields.number('expiryTimestamp'),
    tokenId: fields.text('tokenId'),
  });
}
