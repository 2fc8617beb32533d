/** This file runs on unsupported Node releases, so it imports nothing and uses no recent syntax or built-ins. */

/** `npm run generate` copies this to `engines` in package.json. */
export const MIN_NODE_VERSION = '26.4';

/** Returns a one-line message if this Node is too old. Bun and Deno report a Node version that says little about them. */
export function nodeVersionProblem(versions: NodeJS.ProcessVersions = process.versions): string | undefined {
  if ('bun' in versions || 'deno' in versions) return undefined;
  const [major, minor] = versions.node.split('.').map(Number) as [number, number];
  const [minMajor, minMinor] = MIN_NODE_VERSION.split('.').map(Number) as [number, number];
  if (major > minMajor || (major === minMajor && minor >= minMinor)) return undefined;
  return `Sluice requires Node.js ${MIN_NODE_VERSION} or later, but this is ${versions.node}`;
}
