/** The security part of the image: ACLs, SCRAM credentials, client quotas and delegation tokens. */
import { unpooled } from '../../common/base/bytes/unpooled.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type {
  AccessControlEntryRecord,
  ClientQuotaRecord,
  DelegationTokenRecord,
  UserScramCredentialRecord,
} from '../../common/protocol/state/metadata-records.ts';
import { securityBytes } from './image-memory.ts';
import { type MetadataRecord, newRecord } from './records.ts';

export type AccessControlEntry = Readonly<AccessControlEntryRecord>;
export type ScramCredential = Readonly<UserScramCredentialRecord>;
/** One limit of one entity. */
export type ClientQuota = Readonly<Omit<ClientQuotaRecord, 'remove'>>;
export type DelegationToken = Readonly<DelegationTokenRecord>;

/** Each map is a new object if one of its values has changed. */
export interface SecurityImage {
  readonly acls: ReadonlyMap<Uuid, AccessControlEntry>;
  /** By `scramKey`. */
  readonly scramCredentials: ReadonlyMap<string, ScramCredential>;
  /** By `quotaKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuota>;
  /** By token id. */
  readonly delegationTokens: ReadonlyMap<string, DelegationToken>;
}

export const EMPTY_SECURITY: SecurityImage = {
  acls: new Map(),
  scramCredentials: new Map(),
  clientQuotas: new Map(),
  delegationTokens: new Map(),
};

export function scramKey({ name, mechanism }: Pick<ScramCredential, 'name' | 'mechanism'>): string {
  return `${mechanism} ${name}`;
}

export function quotaKey({ entity, key }: Pick<ClientQuota, 'entity' | 'key'>): string {
  const parts = entity.map(({ entityType, entityName }) => [entityType, entityName]).sort();
  return JSON.stringify([key, parts]);
}

const SECURITY_KINDS = [
  'accessControlEntry',
  'removeAccessControlEntry',
  'userScramCredential',
  'removeUserScramCredential',
  'clientQuota',
  'delegationToken',
  'removeDelegationToken',
] as const;
export type SecurityRecord = Extract<MetadataRecord, { readonly kind: (typeof SECURITY_KINDS)[number] }>;

export function isSecurityRecord(record: MetadataRecord): record is SecurityRecord {
  return (SECURITY_KINDS as readonly string[]).includes(record.kind);
}

/** Applies records to a SecurityImage. Copies only the maps that change. */
export class SecurityImageBuilder {
  addedBytes = 0;
  readonly deletedScramCredentials: string[] = [];
  readonly #from: SecurityImage;
  readonly #changed: { -readonly [K in keyof SecurityImage]?: Map<string, unknown> } = {};

  constructor(from: SecurityImage) {
    this.#from = from;
  }

  apply({ kind, value }: SecurityRecord): void {
    switch (kind) {
      case 'accessControlEntry':
        this.#put('acls', value.id, value);
        break;
      case 'removeAccessControlEntry':
        this.#put('acls', value.id, undefined);
        break;
      case 'userScramCredential': {
        const [salt, storedKey, serverKey] = [
          unpooled(value.salt),
          unpooled(value.storedKey),
          unpooled(value.serverKey),
        ];
        this.#put('scramCredentials', scramKey(value), { ...value, salt, storedKey, serverKey });
        break;
      }
      case 'removeUserScramCredential':
        this.#put('scramCredentials', scramKey(value), undefined);
        this.deletedScramCredentials.push(scramKey(value));
        break;
      case 'clientQuota': {
        const { remove, ...quota } = value;
        this.#put('clientQuotas', quotaKey(quota), remove ? undefined : quota);
        break;
      }
      case 'delegationToken':
        this.#put('delegationTokens', value.tokenId, value);
        break;
      case 'removeDelegationToken':
        this.#put('delegationTokens', value.tokenId, undefined);
        break;
    }
  }

  #put(part: keyof SecurityImage, key: string, entry: object | undefined): void {
    const changed = this.#changed[part] ?? new Map<string, unknown>(this.#from[part]);
    this.#changed[part] = changed;
    this.addedBytes += securityBytes(key, entry) - securityBytes(key, changed.get(key));
    if (entry === undefined) changed.delete(key);
    else changed.set(key, entry);
  }

  /** Returns the same object if nothing has changed. */
  finish(): SecurityImage {
    if (Object.keys(this.#changed).length === 0) return this.#from;
    return { ...this.#from, ...(this.#changed as Partial<SecurityImage>) };
  }
}

/** Applies the security records among `records`. */
export function withSecurityRecords(image: SecurityImage, records: Iterable<MetadataRecord>): SecurityImage {
  const builder = new SecurityImageBuilder(image);
  for (const record of records) if (isSecurityRecord(record)) builder.apply(record);
  return builder.finish();
}

/** Converts the image to records. */
export function* securityRecords(image: SecurityImage): Generator<MetadataRecord> {
  for (const quota of image.clientQuotas.values()) yield newRecord('clientQuota', { ...quota, remove: false });
  for (const entry of image.acls.values()) yield newRecord('accessControlEntry', entry);
  for (const credential of image.scramCredentials.values()) yield newRecord('userScramCredential', credential);
  for (const token of image.delegationTokens.values()) yield newRecord('delegationToken', token);
}
