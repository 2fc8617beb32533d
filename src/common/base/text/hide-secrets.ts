/** Removes secrets from text that Sluice did not write, before it goes into a log, an error or a health check. */
import { HIDDEN, hideSecretParameters, hideUrlCredentials } from './url-credentials.ts';

/** A server may echo a secret in part, or escape some of its characters, so this much of it is enough for a match. */
const MIN_MATCH_CHARS = 8;
/**
 * The stack frames of ES modules are file URLs, which have no secrets. In JSON without spaces a URL ends where the next
 * string begins, or an email address in a later field would look like the end of a password.
 */
const URL_REST = /(?<!file):\/\/\S+?(?=\s|$|\\?"[}\]]{0,4},\{?\\?")/g;
/** Stops where a URL ends in JSON or HTML. A query can contain single quotes, as OData filters do. */
const QUERY = /(\?|#(?=\w+=))[^"<>]+/g;
const CLOSING_PUNCTUATION = /[').,;:]{0,3}$/;

/**
 * Hides the user info and query of each URL, and each word that has a part of one of the `sent` secrets. Pass the
 * secrets of a request, in the forms in which they were sent, if the text is its response.
 */
export function hideSecrets(text: string, sent: readonly (string | undefined)[] = []): string {
  const secrets = sent.filter((secret): secret is string => Boolean(secret));
  const shown = secrets.length === 0 ? text : hideWords(text, secrets);
  // A query with an unescaped space or quote continues after the apparent end of its URL.
  return shown.includes('://') ? shown.replace(URL_REST, hideInUrl).replace(/&\S+/g, hideSecretParameters) : shown;
}

function hideInUrl(rest: string): string {
  // With an `@` after the `?`, there is no telling where a password ends or a query begins.
  if (rest.includes('?') && rest.indexOf('?') < rest.lastIndexOf('@')) return `://${HIDDEN}`;
  return hideUrlCredentials(rest).replace(
    QUERY,
    (query, mark: string) => mark + HIDDEN + CLOSING_PUNCTUATION.exec(query)![0],
  );
}

function hideWords(text: string, secrets: readonly string[]): string {
  const isSecret = new Uint8Array(text.length);
  for (const secret of secrets) {
    const length = Math.min(secret.length, MIN_MATCH_CHARS);
    const parts = new Set(Array.from({ length: secret.length - length + 1 }, (_, at) => secret.slice(at, at + length)));
    for (let at = 0; at + length <= text.length; at++)
      if (parts.has(text.slice(at, at + length))) isSecret.fill(1, at, at + length);
  }
  return text.replace(/\S+/g, (word, at: number) =>
    isSecret.subarray(at, at + word.length).includes(1) ? HIDDEN : word,
  );
}
