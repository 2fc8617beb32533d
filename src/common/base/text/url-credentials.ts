/** Finds and hides credentials in URLs: a user with or without a password, and parameters with names such as `api_key`. */

/** Stands for a secret in messages and output. */
export const HIDDEN = '[hidden]';

/** People paste passwords without escaping them, so after a colon everything up to the last `@` counts. */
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

/** For a message that may quote URLs. */
export function hideUrlCredentials(text: string): string {
  return text.includes('://') ? text.replace(USER, `://${HIDDEN}@`).replace(PARAMETER, `$1${HIDDEN}`) : text;
}

/** An address without its user and parameters. A text need not be a valid URL. */
export function shownUrl(url: URL | string): string {
  if (typeof url !== 'string') return `${url.protocol}//${url.host}${url.pathname}`;
  return url.replace(/^(\s*[\w+.-]+:\/\/)?.*@/s, `$1${HIDDEN}@`).replace(/\?.*/s, `?${HIDDEN}`);
}

function userOf({ username, password }: URL): string {
  return username + password;
}
