/** Translates error responses from S3 and compatible stores into errors that identify the problem. */

import { SluiceError } from '../../../common/base/errors.ts';
import type { HttpResponse } from '../../../common/base/http-client/http-client.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { storeMisconfigured, storeUnavailable } from '../object-store.ts';
import { textOf } from '../xml.ts';

/** The IAM action that a request needs. */
export type Action =
  'AbortMultipartUpload' | 'DeleteObject' | 'GetObject' | 'ListBucket' | 'ListBucketMultipartUploads' | 'PutObject';

export interface FailedRequest {
  readonly action: Action;
  /** The URL of the object or prefix. */
  readonly subject: string;
  readonly bucket: string;
  readonly region: string;
  readonly origin: string;
  readonly nowMs: number;
}

/** Transient errors. Some are caused by a body that was corrupted or delayed in transit. */
const PASSING =
  /^(InternalError|SlowDown|ServiceUnavailable|RequestTimeout|OperationAborted|BadDigest|IncompleteBody|InvalidDigest|ConditionalRequestConflict)$|Throttl|TooManyRequests|(Request|Bandwidth)LimitExceeded/;
const EXPIRED = /^(ExpiredToken|TokenRefreshRequired)$/;
const WRONG_KEY = /InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|Invalid signature|No such key: /;
const ENCRYPTION_HINT =
  ' If the bucket requires an encryption header, set sluice.remote.storage.encryption, or SLUICE_REMOTE_STORAGE_ENCRYPTION for CLI commands.';
/** The clock skew that S3 tolerates. */
const MAX_CLOCK_SKEW_MS = 15 * 60_000;

export function errorCodeOf({ text }: HttpResponse): string {
  return textOf(text, 'Code') ?? '';
}

/**
 * Whether fresh credentials may help. A credentials file may have changed, and some stores have no specific code for
 * expired credentials.
 */
export function rejectsCredentials(response: HttpResponse): boolean {
  return hasExpired(response) || WRONG_KEY.test(response.text);
}

function hasExpired(response: HttpResponse): boolean {
  return EXPIRED.test(errorCodeOf(response));
}

/** The region that the store expects, if it rejected the request for using a different one. */
export function expectedRegion(response: HttpResponse, used: string): string | undefined {
  if (![301, 307, 400].includes(response.status)) return undefined;
  const region = String(response.headers['x-amz-bucket-region'] ?? textOf(response.text, 'Region') ?? '');
  return isRegion(region) && region !== used ? region : undefined;
}

export function isRegion(text: string): boolean {
  return /^[\w-]{1,63}$/.test(text);
}

export function failureOf(response: HttpResponse, request: FailedRequest): SluiceError {
  const { status, headers, text } = response;
  const { action, subject, bucket, origin } = request;
  const code = errorCodeOf(response);
  const detail = clipText([status, code, textOf(text, 'Message')].filter(Boolean).join(' ').replace(/\s+/g, ' '));
  const wrong = (problem: string, remedy: string): SluiceError => storeMisconfigured(`${problem} (${detail})`, remedy);
  // If the endpoint already includes the bucket, the store interprets the bucket name as a key.
  if (code === 'NoSuchKey' && action.startsWith('List')) return notS3(origin, detail);
  if (code === 'NoSuchKey') return new SluiceError('OBJECT_NOT_FOUND', `object ${subject} does not exist`);
  if (code === 'NoSuchBucket') return wrong(`${origin} has no bucket ${bucket}`, 'Create the bucket, or fix its name.');
  const region = expectedRegion(response, request.region);
  if (region !== undefined) {
    return wrong(
      `the bucket ${bucket} is in the region ${region}, not ${request.region}`,
      `Set AWS_REGION, or sluice.remote.storage.region on a broker, to ${region}.`,
    );
  }
  if (hasExpired(response)) return wrong('the credentials have expired', 'Renew them, or use a role.');
  const isPassing = PASSING.test(code) || code === 'NoSuchUpload' || [200, 307, 408, 429].includes(status);
  if (isPassing || (status >= 500 && status !== 501)) {
    return storeUnavailable(`${action} failed for ${subject} at ${origin} (${detail})`);
  }
  const skewMs = request.nowMs - Date.parse(headers.date ?? '');
  if (code === 'RequestTimeTooSkewed' || Math.abs(skewMs) > MAX_CLOCK_SKEW_MS) {
    const amount = Number.isNaN(skewMs) ? '' : ` by ${Math.round(Math.abs(skewMs) / 60_000)} minutes`;
    return wrong(`the clock of this machine differs from the store's${amount}`, 'Synchronize the clocks with NTP.');
  }
  if (WRONG_KEY.test(detail))
    return wrong(
      `${origin} rejected the credentials`,
      'Check the access key ID and secret access key. Changes to environment variables require a restart. AWS China and GovCloud also require the region to be set.',
    );
  if (origin.startsWith('http:') && (/HTTPS (server|port)/.test(text) || headers.location?.startsWith('https:')))
    return wrong(`${origin} requires TLS`, 'Use an https:// address.');
  if (code === '' || status === 301) return notS3(origin, detail);
  if (/^KMS\.|\bkms:\w/.test(`${code} ${textOf(text, 'Message')}`)) {
    const remedy = "Enable the bucket's key in KMS, and allow kms:GenerateDataKey and kms:Decrypt for it.";
    return wrong(`the key that encrypts ${subject} cannot be used`, remedy);
  }
  if (code === 'InvalidObjectState') {
    return wrong(`${subject} is archived`, 'Restore it, and remove the lifecycle rule that archives these objects.');
  }
  if (code === 'InvalidStorageClass') {
    return wrong(
      `${origin} does not support the storage class`,
      'Fix sluice.remote.storage.class or SLUICE_REMOTE_STORAGE_CLASS.',
    );
  }
  // Ceph reports this with status 403, and MinIO prefixes the code.
  if (code.endsWith('QuotaExceeded')) {
    return wrong(
      `the bucket ${bucket} or its owner has used up a quota`,
      'Raise the quota, or free space in the store.',
    );
  }
  if (status === 401 || status === 403) {
    return wrong(
      `the credentials lack the permission s3:${action} for ${subject}`,
      `Allow s3:${action} in the policy of the user or role.${action === 'PutObject' ? ENCRYPTION_HINT : ''}`,
    );
  }
  return wrong(`${origin} rejected ${action} for ${subject}`, "Check the bucket's settings.");
}

export function notS3(origin: string, detail: string): SluiceError {
  return storeMisconfigured(
    `${origin} does not respond like an S3 store (${detail})`,
    "Set the endpoint to the address of the store's API, without the bucket.",
  );
}
