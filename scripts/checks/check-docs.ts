/**
 * Checks the links and anchors in Markdown files, and the paths mentioned in those files and in comments. Fails if a
 * target does not exist, if a message cites a missing page or heading, if a user-facing page contains version history,
 * or if the README's benchmark results differ from their source.
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { anchorOf } from '../generators/generated-page.ts';
import { canNamePaths, PathIndex, pathsIn } from './named-paths.ts';
import { checkReadmeResults } from './readme-results.ts';

const SKIPPED_FOLDERS: ReadonlySet<string> = new Set(['node_modules', 'dist', '.git']);
const LINK = /\]\(([^)\s]+)\)/g;
const PROGRAM = /\bnode ((?:test|scripts|bench)\/[\w./-]+\.ts)\b/g;
const MIN_LINKS = 40;
const MIN_PATHS = 500;
const MIN_MESSAGES = 30;
const MESSAGES_PAGE = join('docs', 'runbooks', 'troubleshooting.md');
const PERFORMANCE_PAGE = join('docs', 'reference', 'performance.md');
const MIN_CITATIONS = 40;
/** The path of a page, with an optional heading in quotes before or after it. */
const CITATION = /(?:"([^"\n]+)" in )?\b(docs\/[\w/-]+\.md)(?:, "([^"\n]+)")?/g;
/** A table row that begins with a message or an error code. */
const MESSAGE_ROW = /^\| `([^`]+)`/gm;
const EARLIER_BUILDS = /\bearlier\s+(?:build|release|version|Sluice)s?\b|\bolder\s+(?:build|release|Sluice)s?\b/gi;
/** Each released commit has a folder here, whose name begins with the commit's short name. */
const RELEASES_FOLDER = join(projectRoot, 'test', 'released');
const SHORT_COMMIT = /^[\da-f]{7}/;

interface CheckResult {
  readonly problems: string[];
  links: number;
  paths: number;
  messages: number;
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED_FOLDERS.has(entry.name) ? [] : filesIn(path);
    return entry.isFile() ? [path] : [];
  });
}

/** Removes code blocks, which contain no links. */
function prose(text: string): string {
  return text.replaceAll(/^```[\s\S]*?^```/gm, '');
}

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(text: string): ReadonlySet<string> {
  const headings = prose(text).matchAll(/^#{1,6} +(.+)$/gm);
  return new Set(Array.from(headings, ([, title]) => anchorOf(title!)));
}

function checkLinks(page: string, text: string, found: CheckResult): void {
  for (const [, target] of prose(text).matchAll(LINK)) {
    if (/^[a-z]+:/.test(target!)) continue;
    found.links++;
    const [path = '', anchor] = target!.split('#');
    const file = path === '' ? page : join(dirname(page), path);
    if (!existsSync(file)) found.problems.push(`${relative(projectRoot, page)}: no ${target}`);
    else if (anchor !== undefined && !anchorsOf(readFileSync(file, 'utf8')).has(anchor)) {
      found.problems.push(`${relative(projectRoot, page)}: there is no heading for ${target}`);
    }
  }
}

function checkPaths(files: readonly string[], found: CheckResult): void {
  const names = files.map((file) => relative(projectRoot, file).split(sep).join('/'));
  const index = new PathIndex(names);
  for (const name of names.filter(canNamePaths)) {
    const text = readFileSync(join(projectRoot, name), 'utf8');
    const programs = Array.from(text.matchAll(PROGRAM), ([, program]) => program!);
    for (const path of [...pathsIn(name, text), ...programs.filter((each) => !/NAME|PATH/.test(each))]) {
      found.paths++;
      if (!index.has(path, name)) found.problems.push(`${name}: no ${path}`);
    }
  }
}

function isForUsers(page: string): boolean {
  const path = relative(projectRoot, page);
  return path === 'README.md' || (path.startsWith(`docs${sep}`) && !path.startsWith(join('docs', 'internals', sep)));
}

/** Commit hashes mean nothing to users, and upgrade steps belong in the changelog. */
function checkHistory(page: string, text: string, found: CheckResult): void {
  const commits = readdirSync(RELEASES_FOLDER).flatMap((name) => SHORT_COMMIT.exec(name) ?? []);
  if (commits.length === 0) throw new Error(`${RELEASES_FOLDER} has no releases`);
  for (const words of [...commits.filter((commit) => text.includes(commit)), ...(text.match(EARLIER_BUILDS) ?? [])]) {
    const remedy = 'describe the present, and put an upgrade step in CHANGELOG.md';
    found.problems.push(`${relative(projectRoot, page)}: "${words}" is history; ${remedy}`);
  }
}

function sources(): string {
  return readdirSync(join(projectRoot, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.includes('.test'))
    .map((name) => readFileSync(join(projectRoot, 'src', name), 'utf8'))
    .join('\n');
}

/** Users search the page for the text that they see, so it must be the text in the sources. */
function checkMessages(source: string, found: CheckResult): void {
  const code = source.toLowerCase();
  for (const [, message] of readFileSync(join(projectRoot, MESSAGES_PAGE), 'utf8').matchAll(MESSAGE_ROW)) {
    found.messages++;
    if (!code.includes(message!.toLowerCase()))
      found.problems.push(`${MESSAGES_PAGE}: src has no message "${message}"; correct the page`);
  }
  if (found.messages < MIN_MESSAGES) found.problems.push(`${MESSAGES_PAGE}: only ${found.messages} messages found`);
}

/** Messages and help texts send users to pages and headings of the manual. */
function checkCitations(source: string, found: CheckResult): void {
  const citations = [...source.matchAll(CITATION)];
  for (const [citation, before, page, after] of citations) {
    const [file, heading] = [join(projectRoot, page!), before ?? after];
    if (!existsSync(file) || (heading !== undefined && !anchorsOf(readFileSync(file, 'utf8')).has(anchorOf(heading))))
      found.problems.push(`src cites ${citation}, which does not exist`);
  }
  if (citations.length < MIN_CITATIONS) found.problems.push(`src cites the manual only ${citations.length} times`);
}

function main(): void {
  const found: CheckResult = { problems: [], links: 0, paths: 0, messages: 0 };
  const files = filesIn(projectRoot);
  const pages = files.filter((file) => file.endsWith('.md'));
  for (const page of pages) {
    const text = readFileSync(page, 'utf8');
    checkLinks(page, text, found);
    if (isForUsers(page)) checkHistory(page, text, found);
  }
  checkPaths(files, found);
  const source = sources();
  checkMessages(source, found);
  checkCitations(source, found);
  const [readme, results] = ['README.md', PERFORMANCE_PAGE].map((page) =>
    readFileSync(join(projectRoot, page), 'utf8'),
  );
  found.problems.push(...checkReadmeResults(readme!, results!).map((problem) => `README.md: ${problem}`));
  if (found.links < MIN_LINKS) found.problems.push(`only ${found.links} links were found, so some pages are missing`);
  if (found.paths < MIN_PATHS) found.problems.push(`only ${found.paths} paths were found`);
  if (!pages.some(isForUsers)) found.problems.push('no page for users was found');
  for (const problem of found.problems) process.stderr.write(`${problem}\n`);
  process.stdout.write(
    `${pages.length} pages: ${found.links} links, ${found.paths} paths and ${found.messages} messages checked\n`,
  );
  if (found.problems.length > 0) process.exitCode = 1;
}

main();
