/** Translates schema registry responses into errors. */
import type { SluiceErrorCode } from '../../common/base/error-codes.ts';
import { SluiceError, type SluiceErrorDetails } from '../../common/base/errors.ts';
import { recognizeCopies } from '../../common/base/recognize-copies.ts';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';

/** An error response from the registry. */
export class RegistryResponseError extends SluiceError {
  static {
    recognizeCopies(RegistryResponseError, 'RegistryResponseError');
  }

  readonly status: number;
  /** The registry's error code, such as 40401. Undefined if the response came from something else, such as a proxy. */
  readonly errorCode: number | undefined;

  constructor(code: SluiceErrorCode, message: string, details: SluiceErrorDetails & Rejection) {
    super(code, message, details);
    this.status = details.status;
    this.errorCode = details.errorCode;
  }
}

interface Rejection {
  readonly status: number;
  readonly errorCode: number | undefined;
}

const MAX_MESSAGE_CHARS = 20_000;
const INVALID_SCHEMA = 42201;
/** These responses quote subjects and schemas, which must stay exact. */
const SCHEMA_STATUSES = [404, 409, 422];

/** `secrets` are those of the request, which a gateway may echo. */
export function responseError(
  url: string,
  status: number,
  body: unknown,
  secrets: readonly (string | undefined)[] = [],
): RegistryResponseError {
  const fields = (body ?? {}) as { readonly error_code?: unknown; readonly message?: unknown };
  const errorCode = typeof fields.error_code === 'number' ? fields.error_code : undefined;
  const text = typeof fields.message === 'string' ? fields.message.slice(0, MAX_MESSAGE_CHARS) : undefined;
  const isAboutSchema = errorCode !== undefined && SCHEMA_STATUSES.includes(status);
  const said = text === undefined ? `HTTP status ${status}` : isAboutSchema ? text : hideSecrets(text, secrets);
  const error = (code: SluiceErrorCode, message: string, details: SluiceErrorDetails = {}): RegistryResponseError =>
    new RegistryResponseError(code, message, { ...details, status, errorCode });
  if (status < 400) {
    return error('REGISTRY_REFUSED', `the registry at ${url} redirects to another address`, {
      remedy: 'Use the final URL. Redirects are not followed, because they could leak credentials.',
    });
  }
  if (status === 401 || status === 403) {
    const remedy = status === 401 ? 'Check the credentials for the registry.' : 'Ask an administrator for access.';
    return error('REGISTRY_ACCESS_DENIED', `the registry at ${url} denied access: ${said}`, { remedy });
  }
  if (status >= 500 || status === 408 || status === 429) {
    return error('REGISTRY_UNREACHABLE', `the registry at ${url} is not available: ${said}`, { retriable: true });
  }
  if (errorCode === undefined) {
    return error('REGISTRY_REFUSED', `${url} does not appear to be a schema registry: ${said}`, {
      remedy: 'Check the port and the path of the URL.',
    });
  }
  if (errorCode === 404 || errorCode === 405) {
    return error('REGISTRY_REFUSED', `the registry at ${url} does not support this request: ${said}`, {
      remedy: 'Check the path in the URL. Most registry URLs have no path.',
    });
  }
  if (status === 404) return error('SCHEMA_NOT_FOUND', said);
  if (status === 409) return error('SCHEMA_INCOMPATIBLE', said);
  return error(errorCode === INVALID_SCHEMA ? 'INVALID_SCHEMA' : 'REGISTRY_REFUSED', said);
}

export function malformedResponse(url: string, problem: string): SluiceError {
  return new SluiceError('MALFORMED_RESPONSE', `invalid response from ${url}: ${problem}`, {
    remedy: 'Check that the URL points to a schema registry.',
  });
}

export function isNotFound(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'SCHEMA_NOT_FOUND';
}

/** For `catch`: turns SCHEMA_NOT_FOUND into undefined. */
export function unlessNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
  return undefined;
}
