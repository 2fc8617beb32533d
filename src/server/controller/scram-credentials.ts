/** Creates, changes and deletes the SCRAM credentials of users. */

import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../common/protocol/apis/alter-user-scram-credentials.ts';
import type {
  SluiceImportUsersRequest,
  SluiceImportUsersResponse,
} from '../../common/protocol/apis/sluice-import-users.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Principal } from '../../common/security/principal.ts';
import {
  hash,
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  SCRAM_MECHANISMS,
  scramCode,
  scramKeys,
  scramMechanismOf,
} from '../../common/security/sasl/scram-keys.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { supports } from '../metadata/metadata-version.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { scramKey } from '../metadata/security-image.ts';
import { type ApiError, levelTooLow } from './api-error.ts';
import { revokeTokensOf } from './delegation-tokens.ts';
import type { Decision } from './pending-image.ts';

type Deletion = AlterUserScramCredentialsRequest['deletions'][number];
type Upsertion = AlterUserScramCredentialsRequest['upsertions'][number];

/** Kafka's limit for the records of one operation. */
const MAX_CHANGES = 10_000;
const SUCCESS = { errorCode: ErrorCode.NONE, errorMessage: null };
const DUPLICATE: ApiError = {
  errorCode: ErrorCode.DUPLICATE_RESOURCE,
  errorMessage: 'A user credential cannot be altered twice in the same request',
};

/**
 * Each user can occur only once in a request. A duplicate fails without affecting the other users. Unlike in Kafka, deleting a
 * user's last credential also revokes its delegation tokens.
 */
export function alterScramCredentials(
  image: MetadataImage,
  request: AlterUserScramCredentialsRequest,
): Decision<AlterUserScramCredentialsResponse> {
  if (!supports(image, 'scram')) {
    return { records: [], result: alterScramCredentialsErrorResponse(request, levelTooLow('SCRAM', 'scram')) };
  }
  const { deletions, upsertions } = request;
  if (deletions.length + upsertions.length > MAX_CHANGES) {
    const errorMessage = `A request cannot alter more than ${MAX_CHANGES} credentials.`;
    const error = { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage };
    return { records: [], result: alterScramCredentialsErrorResponse(request, error) };
  }
  const seen = new Set<string>();
  const duplicates = new Set<string>();
  for (const { name } of [...deletions, ...upsertions]) (seen.has(name) ? duplicates : seen).add(name);
  const records: MetadataRecord[] = [];
  const results = new Map<string, ApiError | undefined>([...duplicates].map((name) => [name, DUPLICATE]));
  const apply = (name: string, outcome: MetadataRecord | ApiError): void => {
    if (!('kind' in outcome)) results.set(name, outcome);
    else {
      records.push(outcome);
      results.set(name, undefined);
    }
  };
  for (const each of deletions) if (!duplicates.has(each.name)) apply(each.name, deletionOf(image, each));
  for (const each of upsertions) if (!duplicates.has(each.name)) apply(each.name, credentialOf(each));
  const deletedUsers = deletions
    .filter((each) => results.get(each.name) === undefined && isLastCredential(image, each))
    .map(({ name }) => name);
  return {
    // Tokens come first, so that a change that is stored only in part can be repeated.
    records: [...revokeTokensOf(image, deletedUsers), ...records],
    result: { results: [...results].map(([user, error]) => ({ user, ...(error ?? SUCCESS) })) },
  };
}

function isLastCredential({ security }: MetadataImage, { name, mechanism }: Deletion): boolean {
  const others = SCRAM_MECHANISMS.map(scramCode).filter((code) => code !== mechanism);
  return !others.some((code) => security.scramCredentials.has(scramKey({ name, mechanism: code })));
}

export function hasScramCredential({ security }: MetadataImage, { type, name }: Principal): boolean {
  const keys = SCRAM_MECHANISMS.map((each) => scramKey({ name, mechanism: scramCode(each) }));
  return type === 'User' && keys.some((key) => security.scramCredentials.has(key));
}

export function alterScramCredentialsErrorResponse(
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
  error: ApiError,
): AlterUserScramCredentialsResponse {
  const users = new Set([...deletions, ...upsertions].map(({ name }) => name));
  return { results: [...users].map((user) => ({ user, ...error })) };
}

/** Adds all credentials of a backup, or none. Existing ones stay, so that a restore changes nobody's password. */
export function importScramCredentials(
  image: MetadataImage,
  { credentials }: SluiceImportUsersRequest,
): Decision<SluiceImportUsersResponse> {
  const reject = (error: ApiError) => ({ records: [], result: { ...error, keptUsers: [] } });
  if (!supports(image, 'scram')) return reject(levelTooLow('SCRAM', 'scram'));
  if (credentials.length > MAX_CHANGES) {
    const errorMessage = `A request cannot import more than ${MAX_CHANGES} credentials.`;
    return reject({ errorCode: ErrorCode.POLICY_VIOLATION, errorMessage });
  }
  if (new Set(credentials.map(scramKey)).size < credentials.length) return reject(DUPLICATE);
  const records: MetadataRecord[] = [];
  const keptUsers = new Set<string>();
  for (const credential of credentials) {
    const problem = problemOf(credential) ?? iterationsProblem(credential) ?? keysProblem(credential);
    if (problem !== undefined) return reject(problem);
    const existing = image.security.scramCredentials.get(scramKey(credential));
    if (existing === undefined) records.push(newRecord('userScramCredential', credential));
    else if (!credential.storedKey.equals(existing.storedKey)) keptUsers.add(credential.name);
  }
  return { records, result: { ...SUCCESS, keptUsers: [...keptUsers] } };
}

function keysProblem({
  mechanism,
  storedKey,
  serverKey,
}: SluiceImportUsersRequest['credentials'][number]): ApiError | undefined {
  const { length } = hash(scramMechanismOf(mechanism)!, Buffer.alloc(0));
  return storedKey.length === length && serverKey.length === length
    ? undefined
    : unacceptable('A key has the wrong length');
}

function iterationsProblem({ iterations }: Pick<Upsertion, 'iterations'>): ApiError | undefined {
  if (iterations < MIN_ITERATIONS) return unacceptable('Too few iterations');
  return iterations > MAX_ITERATIONS ? unacceptable('Too many iterations') : undefined;
}

function deletionOf({ security }: MetadataImage, deletion: Deletion): MetadataRecord | ApiError {
  const problem = problemOf(deletion);
  if (problem !== undefined) return problem;
  if (security.scramCredentials.has(scramKey(deletion))) return newRecord('removeUserScramCredential', deletion);
  return {
    errorCode: ErrorCode.RESOURCE_NOT_FOUND,
    errorMessage: 'Attempt to delete a user credential that does not exist',
  };
}

/** Stores SCRAM's StoredKey and ServerKey instead of the salted password. */
function credentialOf({ saltedPassword, ...credential }: Upsertion): MetadataRecord | ApiError {
  const problem = problemOf(credential) ?? iterationsProblem(credential);
  if (problem !== undefined) return problem;
  return newRecord('userScramCredential', {
    ...credential,
    ...scramKeys(scramMechanismOf(credential.mechanism)!, saltedPassword),
  });
}

function problemOf({ name, mechanism }: Deletion): ApiError | undefined {
  if (name === '') return unacceptable('Username must not be empty');
  if (scramMechanismOf(mechanism) !== undefined) return undefined;
  return { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, errorMessage: 'Unknown SCRAM mechanism' };
}

function unacceptable(errorMessage: string): ApiError {
  return { errorCode: ErrorCode.UNACCEPTABLE_CREDENTIAL, errorMessage };
}
