/** The path under which the console is served; empty for the root. The script is at `assets/console.js` below it. */
const BASE_PATH = import.meta.url.slice(window.location.origin.length).replace(/\/assets\/[^/]*$/, '');

/** The pages name views, routes and files as if the console were at the root. This returns what the browser must request. */
export function fullPath(path: string): string {
  return `${BASE_PATH}${path}`;
}

/** The path of the current view, without that of the console. */
export function currentPath(): string {
  return window.location.pathname.slice(BASE_PATH.length);
}
