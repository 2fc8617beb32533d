/** Links to Sluice's manual, and reads the subset of Markdown in which it is written. */
import { anchorOf, pageNameOf } from '../../api/manual-pages.ts';
import { buildUrl } from './url.ts';

export interface Span {
  readonly text: string;
  readonly href?: string | undefined;
  readonly style?: 'code' | 'strong' | 'em';
}

export type Block =
  | { readonly kind: 'heading' | 'paragraph' | 'code'; readonly text: string }
  | { readonly kind: 'list'; readonly items: readonly string[]; readonly start: number | undefined }
  | { readonly kind: 'table'; readonly rows: readonly (readonly string[])[] };

/** The path of a page, with an optional heading in quotes before or after it. */
const REFERENCE = /((?:"[^"]+" in )?\bdocs\/\w+\/[\w-]+\.md(?:, "[^"]+")?)/;
const INLINE = /(`[^`]+`|!?\[[^\]]+\]\([^)]+\)|\*\*[^*]+\*\*|\*\w[^*]*\*)/;
const FENCE = /^ *```.*\n([\s\S]*?)\n *```$/m;
const ITEM = /^ *(?:-|\d+\.) /m;

export function withManualLinks(remedy: string): Span[] {
  return remedy.split(REFERENCE).map((text, index) => {
    if (index % 2 === 0) return { text };
    const [page, heading] = [/([\w-]+)\.md/.exec(text)![1]!, /"(.+)"/.exec(text)?.[1]];
    const label = heading === undefined ? `the manual's ${page} page` : `“${heading}” in the manual`;
    return { text: label, href: buildUrl(['manual', page], { section: heading && anchorOf(heading) }) };
  });
}

export function blocksOf(markdown: string): Block[] {
  return markdown.split(FENCE).flatMap((text, index): Block[] => {
    if (index % 2 === 1) return [{ kind: 'code', text }];
    const paragraphs = text.replace(/<!--.*?-->/gs, '').split(/\n{2,}/);
    return paragraphs.flatMap((each) => (each.trim() === '' ? [] : blockOf(each.trim())));
  });
}

function blockOf(text: string): Block {
  if (text.startsWith('#')) return { kind: 'heading', text: text.replace(/^#+ /, '') };
  if (text.startsWith('|')) {
    const cellsOf = (row: string) => row.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'));
    // The second row only separates the header.
    const rows = text.split('\n').filter((_, index) => index !== 1);
    return { kind: 'table', rows: rows.map((row) => cellsOf(row).slice(1, -1)) };
  }
  if (text.search(ITEM) !== 0) return { kind: 'paragraph', text };
  return { kind: 'list', items: text.split(ITEM).slice(1), start: Number.parseInt(text, 10) || undefined };
}

/** Only links to the manual's user pages are kept. `path` is that of the page with the text, relative to docs/. */
export function spansOf(markdown: string, path: string): Span[] {
  return markdown.split(INLINE).map((text, index): Span => {
    if (index % 2 === 0) return { text };
    if (text.startsWith('`')) return { text: text.slice(1, -1), style: 'code' };
    if (text.startsWith('*')) return { text: text.replaceAll('*', ''), style: text[1] === '*' ? 'strong' : 'em' };
    const [, label = '', target = ''] = /\[(.+)\]\((.+)\)/s.exec(text)!;
    const [file = '', section] = target.split('#');
    const name = pageNameOf(file, path);
    return { text: label.replaceAll('`', ''), href: name && buildUrl(['manual', name], { section }) };
  });
}
