/** Reads the TypeScript files that the checks look at. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { projectRoot } from '../test/support/declared-schemas.ts';

const FOLDERS = ['src', 'test', 'scripts', 'bench'];

export interface SourceFile {
  /** Path relative to the project, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

export function readSourceFiles(): SourceFile[] {
  return FOLDERS.map((folder) => join(projectRoot, folder))
    .filter((folder) => existsSync(folder))
    .flatMap(typeScriptFilesIn)
    .map((path) => ({ path: relative(projectRoot, path).split(sep).join('/'), text: readFileSync(path, 'utf8') }));
}

/** Does not enter `node_modules`, where test clients have a link back to the project. */
function typeScriptFilesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : typeScriptFilesIn(path);
    return /\.tsx?$/.test(entry.name) ? [path] : [];
  });
}
