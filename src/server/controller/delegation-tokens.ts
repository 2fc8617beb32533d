/** Creates, renews, expires and deletes delegation tokens. */
import type { Random } from '../../common/base/random.ts';
import { newUuid } from '../../common/base/uuid.ts';
import type {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../common/protocol/apis/create-delegation-token.ts';
import type { ExpireDelegationTokenRequest } from '../../common/protocol/apis/expire-delegation-token.ts';
import type { RenewDelegationTokenRequest } from '../../common/protocol/apis/renew-delegation-token.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { INT64_MAX } from '../../common/protocol/schema.ts';
import { tokenHmac } from '../../common/security/delegation-token.ts';
import { formatPrincipal, type Principal, userPrincipal } from '../../common/security/principal.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import type { DelegationToken } from '../metadata/security-image.ts';
import type { Decision } from './pending-image.ts';

export interface TokenContext {
  readonly config: BrokerConfig;
  readonly nowMs: number;
  /** The user who sends the request. */
  readonly requester: Principal;
}

/** RenewDelegationToken and ExpireDelegationToken have the same response. */
export interface TokenExpiry {
  readonly errorCode: ErrorCode;
  readonly expiryTimestampMs: number;
}

/** The response for a token that was not created. */
export function tokenNotCreated(
  errorCode: ErrorCode,
  { owner, requester }: { readonly owner: Principal; readonly requester: Principal },
  timestamp: number,
): CreateDelegationTokenResponse {
  return {
    errorCode,
    principalType: owner.type,
    principalName: owner.name,
    tokenRequesterPrincipalType: requester.type,
    tokenRequesterPrincipalName: requester.name,
    issueTimestampMs: timestamp,
    expiryTimestampMs: timestamp,
    maxTimestampMs: timestamp,
    tokenId: '',
    hmac: Buffer.alloc(0),
  };
}

export function createDelegationToken(
  { renewers, maxLifetimeMs }: CreateDelegationTokenRequest,
  owner: Principal,
  { config, nowMs, requester }: TokenContext,
  { random }: { readonly random: Random },
): Decision<CreateDelegationTokenResponse> {
  const secretKey = config.get('delegation.token.secret.key');
  if (!secretKey) {
    const result = tokenNotCreated(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, { owner, requester }, 0);
    return { records: [], result };
  }
  const tokenId = newUuid(random);
  const maxTimestamp = later(nowMs, periodOf(maxLifetimeMs, config.get('delegation.token.max.lifetime.ms')));
  const expirationTimestamp = Math.min(maxTimestamp, later(nowMs, config.get('delegation.token.expiry.time.ms')));
  const record = newRecord('delegationToken', {
    owner: formatPrincipal(owner),
    requester: formatPrincipal(requester),
    renewers: renewers.map(({ principalType: type, principalName: name }) => formatPrincipal({ type, name })),
    issueTimestamp: nowMs,
    maxTimestamp,
    expirationTimestamp,
    tokenId,
  });
  const result = {
    ...tokenNotCreated(ErrorCode.NONE, { owner, requester }, 0),
    issueTimestampMs: nowMs,
    expiryTimestampMs: expirationTimestamp,
    maxTimestampMs: maxTimestamp,
    tokenId,
    hmac: tokenHmac(secretKey, tokenId),
  };
  return { records: [record], result };
}

export function renewDelegationToken(
  image: MetadataImage,
  { hmac, renewPeriodMs }: RenewDelegationTokenRequest,
  context: TokenContext,
): Decision<TokenExpiry> {
  const { config, nowMs } = context;
  const token = findToken(image, hmac, context);
  if (typeof token === 'number') return rejected(token);
  if (hasExpired(token, nowMs)) return rejected(ErrorCode.DELEGATION_TOKEN_EXPIRED);
  if (!mayRenew(token, context)) return rejected(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH);
  return expireAt(token, later(nowMs, periodOf(renewPeriodMs, config.get('delegation.token.expiry.time.ms'))));
}

/** A negative period deletes the token immediately. */
export function expireDelegationToken(
  image: MetadataImage,
  { hmac, expiryTimePeriodMs }: ExpireDelegationTokenRequest,
  context: TokenContext,
): Decision<TokenExpiry> {
  const { nowMs } = context;
  const token = findToken(image, hmac, context);
  if (typeof token === 'number') return rejected(token);
  if (!mayRenew(token, context)) return rejected(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH);
  if (expiryTimePeriodMs < 0) {
    const records = [newRecord('removeDelegationToken', { tokenId: token.tokenId })];
    return { records, result: { errorCode: ErrorCode.NONE, expiryTimestampMs: nowMs } };
  }
  if (hasExpired(token, nowMs)) return rejected(ErrorCode.DELEGATION_TOKEN_EXPIRED);
  return expireAt(token, later(nowMs, expiryTimePeriodMs));
}

const MAX_DELETIONS = 1000;

/** Deletes expired tokens. Returns their ids, at most 1000. */
export function deleteExpiredTokens({ security }: MetadataImage, nowMs: number): Decision<readonly string[]> {
  const expired = [...security.delegationTokens.values()].filter((token) => hasExpired(token, nowMs));
  const ids = expired.slice(0, MAX_DELETIONS).map(({ tokenId }) => tokenId);
  return { records: ids.map((tokenId) => newRecord('removeDelegationToken', { tokenId })), result: ids };
}

/** Deletes the tokens that act as one of these users. Tokens that they requested for other owners stay. */
export function revokeTokensOf({ security }: MetadataImage, users: readonly string[]): MetadataRecord[] {
  if (users.length === 0) return [];
  const owners = new Set(users.map((name) => formatPrincipal(userPrincipal(name))));
  const tokens = [...security.delegationTokens.values()].filter(({ owner }) => owners.has(owner));
  return tokens.map(({ tokenId }) => newRecord('removeDelegationToken', { tokenId }));
}

function rejected(errorCode: ErrorCode): Decision<TokenExpiry> {
  return { records: [], result: { errorCode, expiryTimestampMs: 0 } };
}

function expireAt(token: DelegationToken, timestamp: number): Decision<TokenExpiry> {
  const expirationTimestamp = Math.min(token.maxTimestamp, timestamp);
  const record = newRecord('delegationToken', { ...token, expirationTimestamp });
  return { records: [record], result: { errorCode: ErrorCode.NONE, expiryTimestampMs: expirationTimestamp } };
}

/** A request can shorten the configured period but not extend it. */
function periodOf(requestedMs: number, configuredMs: number): number {
  return requestedMs > 0 ? Math.min(requestedMs, configuredMs) : configuredMs;
}

function later(nowMs: number, periodMs: number): number {
  const timestamp = nowMs + periodMs;
  return Number.isSafeInteger(timestamp) ? timestamp : INT64_MAX;
}

function hasExpired({ maxTimestamp, expirationTimestamp }: DelegationToken, nowMs: number): boolean {
  return Math.min(maxTimestamp, expirationTimestamp) < nowMs;
}

function mayRenew({ owner, renewers }: DelegationToken, { requester }: TokenContext): boolean {
  const name = formatPrincipal(requester);
  return owner === name || renewers.includes(name);
}

type Tokens = MetadataImage['security']['delegationTokens'];

/** Token IDs by HMAC. Every change to the tokens creates a new map, which invalidates the cached index. */
const indexes = new WeakMap<Tokens, { readonly secretKey: string; readonly ids: ReadonlyMap<string, string> }>();

function findToken({ security }: MetadataImage, hmac: Buffer, { config }: TokenContext): DelegationToken | ErrorCode {
  const secretKey = config.get('delegation.token.secret.key');
  if (!secretKey) return ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED;
  const { delegationTokens: tokens } = security;
  let index = indexes.get(tokens);
  if (index?.secretKey !== secretKey) {
    const ids = new Map([...tokens.keys()].map((id) => [tokenHmac(secretKey, id).toString('base64'), id]));
    index = { secretKey, ids };
    indexes.set(tokens, index);
  }
  return tokens.get(index.ids.get(hmac.toString('base64')) ?? '') ?? ErrorCode.DELEGATION_TOKEN_NOT_FOUND;
}
