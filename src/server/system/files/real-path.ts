import { realpathSync } from 'node:fs';

/** The absolute path without symbolic links. Throws the system's error. */
export function realPath(path: string): string {
  return realpathSync(path);
}
