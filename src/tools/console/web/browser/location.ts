import { signal } from '@preact/signals';
import { buildUrl, type Location, matchPath, parseUrl } from '../model/url.ts';
import { currentPath, fullPath } from './base-path.ts';

function read(): Location {
  return parseUrl(currentPath(), window.location.search);
}

/** The current view. Components that read it render again when it changes. */
export const location = signal(read());

window.addEventListener('popstate', () => {
  location.value = read();
});

/** Whether the user came to this view from another one. */
export let hasNavigated = false;

export function navigate(url: string, { isReplacing = false } = {}): void {
  if (isReplacing) history.replaceState(null, '', fullPath(url));
  else history.pushState(null, '', fullPath(url));
  location.value = read();
  if (isReplacing) return;
  hasNavigated = true;
  window.scrollTo(0, 0);
}

/** Changes parameters of the current view. An undefined or empty value removes one. */
export function setQuery(changes: Readonly<Record<string, string | undefined>>): void {
  const { path, query } = location.value;
  navigate(buildUrl(path, { ...query, ...changes }), { isReplacing: true });
}

let patterns: readonly string[] = [];

/** Sets the patterns of all pages that this console has. */
export function setPages(paths: readonly string[]): void {
  patterns = paths;
}

/** Whether a URL leads to a page. Names without a page are shown, but are not links. */
export function hasPage(url: string): boolean {
  const [pathname = ''] = url.split('?', 1);
  const { path } = parseUrl(pathname, '');
  return patterns.some((pattern) => matchPath(pattern, path) !== undefined);
}
