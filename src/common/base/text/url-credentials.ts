/** Finds and hides credentials in URLs: a user with or without a password, and parameters with names such as `api_key`. */

/** The placeholder for a secret in messages and output. */
export const HIDDEN = '[hidden]';

/** Users paste passwords unescaped, so after a colon this matches everything up to the last `@`. */
const USER = /:\/\/(?:[^\s/:]*:(?:(?!:\/\/)\S)*|[^\s/]+)@/g;
const PARAMETER =
  /([?&](?=[\w.-]{0,40}(?:pass|pwd|secret|credential|token|key|sig|auth|code))[\w.-]{1,80}=)[^\s&'"]+/gi;

/** `text` is a URL, a list of URLs, or any other value. */
export function hasUrlCredentials(text: string): boolean {
  // The parser also accepts spaces in a password, and a scheme without slashes.
  const hasUser = (url: string): boolean =>
    /^\s*https?:/i.test(url) && URL.canParse(url) && userOf(new URL(url)) !== '';
  return hideUrlCredentials(text) !== text || text.split(/,(?=\s*https?:)/i).some(hasUser);
}

/** Redacts the credentials of any URLs in a message. */
export function hideUrlCredentials(text: string): string {
  return text.includes('://') ? hideSecretParameters(text.replace(USER, `://${HIDDEN}@`)) : text;
}

/** Redacts the values of query parameters with names such as `api_key`. */
export function hideSecretParameters(text: string): string {
  return text.replace(PARAMETER, `$1${HIDDEN}`);
}

/** Formats a URL without its credentials or query. A string need not be a valid URL. */
export function shownUrl(url: URL | string): string {
  if (typeof url !== 'string') return hideUrlCredentials(`${url.protocol}//${url.host}${url.pathname}`);
  return url.replace(/^(\s*[\w+.-]+:\/\/)?.*@/s, `$1${HIDDEN}@`).replace(/\?.*/s, `?${HIDDEN}`);
}

/**
 * Like `URL.parse`, but also undefined for `https://user:/password@host`. The parser would take the user for the host,
 * and the password for a path that messages show.
 */
export function parseUrl(text: string): URL | undefined {
  return URL.canParse(text) && !/^[^/]*\/\/[^/?#@]*:[/?#\\].*@/s.test(text) ? new URL(text) : undefined;
}

function userOf({ username, password }: URL): string {
  return username + password;
}
