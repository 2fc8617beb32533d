/** The address and authentication options of a schema registry. */

import type { ConnectionOptions as TlsOptions } from 'node:tls';
import { percentDecoded } from '../../common/base/text/percent-decoded.ts';
import { shownUrl } from '../../common/base/text/url-credentials.ts';
import { anObject, atLeast, callback, checkOptions, either, fields, listOf, text } from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';

export type RegistryAuth =
  | { readonly username: string; readonly password: string }
  /** A bearer token, or a function that returns one for each request. */
  | { readonly token: string | (() => string | Promise<string>) };

export interface RegistryOptions {
  /**
   * Registry URLs, as an array or a comma-separated string. Use `https://USER:PASSWORD@HOST` to set credentials for a
   * URL.
   */
  readonly url: string | readonly string[];
  readonly auth?: RegistryAuth;
  /** `node:tls` options for https URLs, such as `ca`, `cert` and `key`. */
  readonly tls?: TlsOptions;
  /** Returns additional headers for a request. */
  readonly headers?: () => Readonly<Record<string, string>> | Promise<Readonly<Record<string, string>>>;
  /** The request timeout. Default 10000. */
  readonly requestTimeoutMs?: number;
  /** The overall timeout for an operation, including retries. Default 60000. */
  readonly operationTimeoutMs?: number;
}

export interface RegistryAddress {
  /** Has no credentials or trailing slash, so it is safe to show in messages. */
  readonly url: string;
  readonly auth: RegistryAuth | undefined;
}

const MAX_URLS = 1000;

/** Validates the options and returns their addresses. Throws INVALID_OPTION, whose message never contains a secret. */
export function registryAddresses(options: RegistryOptions): RegistryAddress[] {
  checkOptions(options, {
    url: either('a URL or a list of URLs', text, listOf(text)),
    auth: (value, name) =>
      isAuth(value) ? undefined : { name, value: {}, expected: '{ username, password } or { token }' },
    tls: anObject,
    headers: callback,
    requestTimeoutMs: atLeast(1),
    operationTimeoutMs: atLeast(1),
  });
  const urls = [options.url ?? []]
    .flat()
    .flatMap((list) => list.split(/\s*,\s*(?=https?:\/\/|$)/i))
    .filter((url) => url.trim() !== '');
  if (urls.length === 0 || urls.length > MAX_URLS) throw invalidOption(`a registry needs 1 to ${MAX_URLS} URLs`);
  return urls.map((url) => addressOf(url.trim(), options.auth));
}

const passwordAuth = fields<{ username: string; password: string }>({ username: text, password: text }, {});
const tokenAuth = fields<{ token: unknown }>({ token: either('a token', text, callback) }, {});

function isAuth(value: unknown): boolean {
  return passwordAuth(value, '') === undefined || tokenAuth(value, '') === undefined;
}

function addressOf(written: string, auth: RegistryAuth | undefined): RegistryAddress {
  const url = URL.canParse(written) ? new URL(written) : undefined;
  // A password with an unescaped slash ends the host early, so the parser takes the user name for the host.
  const hasUnescapedPassword = /^https?:\/\/[^/?#\\]*[/?#\\].*@/is.test(written);
  if (url === undefined || !/^https?:$/.test(url.protocol) || hasUnescapedPassword) {
    throw invalidOption(
      `"${shownUrl(written)}" is not a valid registry URL`,
      hasUnescapedPassword
        ? 'Percent-encode the user name and password, such as / as %2F, or pass them separately: in the auth option, or in SLUICE_REGISTRY_USERNAME and SLUICE_REGISTRY_PASSWORD for the CLI.'
        : 'The URL must start with http:// or https:// and have a valid host and port, as in http://localhost:8081.',
    );
  }
  const login = { username: percentDecoded(url.username), password: percentDecoded(url.password) };
  return {
    url: url.origin + url.pathname.replace(/\/+$/, ''),
    auth: auth ?? (url.username === '' ? undefined : login),
  };
}
