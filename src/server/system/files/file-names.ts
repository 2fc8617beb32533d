/** What the file systems of macOS and Windows make of names. */

/** Windows takes such a name for a device, whatever follows the dot. */
export function isDeviceName(name: string): boolean {
  return /^(con|prn|aux|nul|com[1-9]|lpt[1-9])(\.|$)/i.test(name);
}

/** Paths with the same result can be one file: macOS and Windows ignore case, and FAT also dots at the end of a name. */
export function foldedPath(path: string): string {
  return path.toLowerCase().replace(/\.+(?=\/|$)/g, '');
}
