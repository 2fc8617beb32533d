/** Creates, changes and deletes the SCRAM credentials of users. */

import type { MetadataImage } from '../metadata/image.ts';
import { supports } from '../metadata/metadata-version.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { scramKey } from '../metadata/security-image.ts';
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../protocol/apis/alter-user-scram-credentials.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { MAX_ITERATIONS, MIN_ITERATIONS, scramKeys, scramMechanismOf } from '../security/sasl/scram-keys.ts';
import { type ApiError, levelTooLow } from './api-error.ts';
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

/** Each user can occur only once in a request. A duplicate fails without affecting the other users. */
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
  return { records, result: { results: [...results].map(([user, error]) => ({ user, ...(error ?? SUCCESS) })) } };
}

export function alterScramCredentialsErrorResponse(
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
  error: ApiError,
): AlterUserScramCredentialsResponse {
  const users = new Set([...deletions, ...upsertions].map(({ name }) => name));
  return { results: [...users].map((user) => ({ user, ...error })) };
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
  const problem = problemOf(credential);
  if (problem !== undefined) return problem;
  const { iterations, mechanism } = credential;
  if (iterations < MIN_ITERATIONS) return unacceptable('Too few iterations');
  if (iterations > MAX_ITERATIONS) return unacceptable('Too many iterations');
  return newRecord('userScramCredential', {
    ...credential,
    ...scramKeys(scramMechanismOf(mechanism)!, saltedPassword),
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
