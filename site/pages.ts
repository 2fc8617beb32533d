/** Copies the manual for VitePress, with every file of the repository that its links lead to. All keep their paths. */
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, posix } from 'node:path';
import { scopePage } from '../scripts/release/scoped-pages.ts';
import type { ApiPage } from './api.ts';
import { BASE, PAGES, ROOT } from './paths.ts';
import { PUBLICATION } from './publication.ts';

/** Matches code too, so that nothing in it is taken for a link. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```|`[^`\n]+`|\[((?:`[^`\n]+`|[^[\]`])*)\]\(([^)\s]+)\)/gm;
const IMAGE = /\.(png|svg)$/;
/** What running an example leaves in its folder. */
const UNLISTED = /^\.|^(node_modules|dist|target|__pycache__|package-lock\.json|data|sluice-data.*)$/;
const LANGUAGES: ReadonlySet<string> = new Set(['ts', 'js', 'json', 'yaml', 'go', 'java', 'py', 'xml']);

export function writePages(api: readonly ApiPage[]): void {
  const paths = new Set(['.']);

  function linkTo(target: string, text: string, from: string): string {
    if (/^([a-z]+:|#)/.test(target)) return target;
    const [file, anchor] = target.split('#');
    const folder = isFolder(from) ? from : posix.dirname(from);
    const path = posix.join(folder, file!).replace(/\/$/, '');
    if (path.startsWith('..') || !statSync(join(ROOT, path), { throwIfNoEntry: false }))
      throw new Error(`${from} has a dead link to ${target}`);
    // In the repository, such a link shows the doc comments in their source.
    const reference = api.find(({ name, source }) => source === path && text === `\`${name}\``);
    if (reference !== undefined) return reference.link;
    const shown = basename(path) === 'README.md' ? posix.dirname(path) : path;
    paths.add(shown);
    // VitePress adds the base path only to links to pages.
    return `${IMAGE.test(shown) ? BASE : '/'}${pageOf(shown)}${anchor === undefined ? '' : `#${anchor}`}`;
  }

  for (const path of paths) {
    if (IMAGE.test(path)) {
      cpSync(join(ROOT, path), join(PAGES, 'public', path));
      continue;
    }
    const markdown = markdownOf(path).replaceAll(CODE_OR_LINK, (code, text: string, target?: string) =>
      target === undefined ? code : `[${text}](${linkTo(target, text, path)})`,
    );
    const file = join(PAGES, pageOf(path));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, markdown);
  }
}

function pageOf(path: string): string {
  if (isFolder(path)) return posix.join(path, 'index.md');
  return path.endsWith('.md') || IMAGE.test(path) ? path : `${path}.md`;
}

function markdownOf(path: string): string {
  if (isFolder(path)) return folderPage(path);
  const source = readFileSync(join(ROOT, path), 'utf8');
  const text = PUBLICATION === undefined ? source : scopePage(posix.normalize(path), source, PUBLICATION);
  if (path.endsWith('.md')) return text;
  const extension = extname(path).slice(1);
  // Highlighting is the slowest part of the build, so only examples get it.
  const language = path.startsWith('examples/') && LANGUAGES.has(extension) ? extension : 'text';
  const fence = '````';
  return `${headOf(path)}${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}

/** The README, or else the list of files. An example has both. */
function folderPage(path: string): string {
  const names = readdirSync(join(ROOT, path)).filter((name) => !UNLISTED.test(name));
  const list = names.flatMap((name) => (name === 'README.md' ? [] : `- [\`${name}\`](${name})\n`)).join('');
  if (!names.includes('README.md')) return headOf(path) + list;
  const readme = markdownOf(`${path}/README.md`);
  return path.startsWith('examples') ? `${readme}\n## Files\n\n${list}` : readme;
}

function headOf(path: string): string {
  return `---\nsearch: false\naside: false\nsidebar: false\n---\n# \`${path}\`\n\n`;
}

function isFolder(path: string): boolean {
  return statSync(join(ROOT, path)).isDirectory();
}
