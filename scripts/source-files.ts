/** Reads and parses the TypeScript files that the checks look at. */

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { projectRoot } from '../test/harness/system/paths.ts';

const FOLDERS = ['src', 'test', 'scripts', 'bench'];

export interface SourceFile {
  /** Path relative to the project, with forward slashes. */
  readonly path: string;
  readonly program: ESTree.Program;
  /** Static imports, re-exports, and dynamic imports with a constant specifier. */
  readonly imports: readonly ESTree.StringLiteral[];
  /** `path:line` of a node of this file. */
  placeOf(node: ESTree.Span): string;
}

export function readSourceFiles(): SourceFile[] {
  return FOLDERS.flatMap((folder) => typeScriptFilesIn(join(projectRoot, folder))).map((path) =>
    parseSourceFile(relative(projectRoot, path).split(sep).join('/'), readFileSync(path, 'utf8')),
  );
}

export function parseSourceFile(path: string, text: string): SourceFile {
  const { program, errors } = parseSync(path, text);
  if (errors[0] !== undefined) throw new SyntaxError(`${path}: ${errors[0].message}`);
  const imports: ESTree.StringLiteral[] = [];
  const add = ({ source }: { source: ESTree.Expression | null }): void => {
    if (source?.type === 'Literal' && typeof source.value === 'string') imports.push(source as ESTree.StringLiteral);
  };
  new Visitor({
    ImportDeclaration: add,
    ImportExpression: add,
    ExportAllDeclaration: add,
    ExportNamedDeclaration: add,
    TSImportType: add,
  }).visit(program);
  return { path, program, imports, placeOf: ({ start }) => `${path}:${text.slice(0, start).split('\n').length}` };
}

/** Does not enter `node_modules`, where test clients have a link back to the project. */
function typeScriptFilesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : typeScriptFilesIn(path);
    return /\.tsx?$/.test(entry.name) ? [path] : [];
  });
}
