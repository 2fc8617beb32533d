import { signal } from '@preact/signals';
import { SHOWN_USER, UNATTENDED } from '../../api/session-headers.ts';
import { takeActivity } from './activity.ts';
import { fullPath } from './base-path.ts';

/** An error that the API reports, or a failure to reach the API. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  readonly remedy: string | undefined;

  constructor(status: number, code: string, message: string, remedy?: string) {
    super(message);
    this.status = status;
    this.code = code;
    this.remedy = remedy;
  }
}

/** Incremented whenever a request fails because the user that the page shows is not logged in. */
export const loginsNeeded = signal(0);

let shownUser: string | null = null;

/** The server rejects later requests if the browser's session belongs to anyone else. */
export function requestAs(user: string | null): void {
  shownUser = user;
}

export interface RequestOptions {
  readonly method?: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  /** Serialized as JSON, unless it is a file, which is sent unchanged. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** Also called for an error response. */
  readonly onHeaders?: (headers: Headers) => void;
}

/** Rejects with ApiError. Build the URL with `buildUrl`, which encodes names. */
export async function request<T>(url: string, options: RequestOptions = {}): Promise<T> {
  const response = await open(url, options);
  const text = await response.text();
  return (text === '' ? undefined : JSON.parse(text)) as T;
}

/** Like `request`, but for streaming responses. */
export async function open(
  url: string,
  { method = 'GET', body, signal, onHeaders }: RequestOptions = {},
): Promise<Response> {
  const isFile = body instanceof Blob;
  let response: Response;
  try {
    response = await fetch(fullPath(url), {
      method,
      signal,
      headers: {
        ...(method !== 'GET' && { 'content-type': isFile ? 'application/octet-stream' : 'application/json' }),
        ...(shownUser !== null && { [SHOWN_USER]: encodeURIComponent(shownUser) }),
        ...(!takeActivity() && { [UNATTENDED]: '1' }),
      },
      body: body === undefined ? undefined : isFile ? body : JSON.stringify(body),
    });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(0, 'NOT_REACHABLE', 'The console is not responding.', 'Check that its process is running.');
  }
  onHeaders?.(response.headers);
  if (!response.ok) throw await errorOf(response);
  return response;
}

async function errorOf(response: Response): Promise<ApiError> {
  if (response.status === 401) loginsNeeded.value++;
  try {
    const { error } = JSON.parse(await response.text());
    return new ApiError(response.status, String(error.code), String(error.message), error.remedy ?? undefined);
  } catch {
    return new ApiError(response.status, 'FAILED', `The console returned HTTP status ${response.status}.`);
  }
}

export function asApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError(0, 'FAILED', error instanceof Error ? error.message : String(error));
}
