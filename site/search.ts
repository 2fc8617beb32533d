/** The search, which runs in the browser. A result is a section, a row of a table, or a member of the API. */
import type { DefaultTheme, MarkdownRenderer } from 'vitepress';

type Token = ReturnType<MarkdownRenderer['parse']>[number];

interface Section {
  readonly anchor: string;
  /** From the title of the page down to that of the section. */
  readonly titles: string[];
  text: string;
}

/** Deeper headings are the same for each member, such as "Returns". */
const MAX_API_LEVEL = 3;

export const search: DefaultTheme.LocalSearchOptions = {
  // VitePress has no excerpts for rows.
  detailedView: false,
  // Only this hook gets the parser. It passes its result to `_splitIntoSections` as a string.
  _render(source, env, md) {
    if (source.startsWith('---\nsearch: false')) return '[]';
    return JSON.stringify(sectionsOf(md.parse(source, env), env.relativePath.startsWith('api/')));
  },
  miniSearch: {
    _splitIntoSections: (_path, sections) => JSON.parse(sections),
    // By default, a sign such as = is part of a word.
    options: { tokenize: (text) => text.match(/[\p{L}\p{N}]+/gu) ?? [] },
    searchOptions: {
      // Dots and underscores separate words, and all words of a name must match.
      combineWith: 'AND',
      fuzzy: 0.1,
      // The words that make a query a question are not in its answer.
      processTerm: (term: string) =>
        /^(an?|are|can|do|does|how|i|is|my|the|to|what|when|where|why)$/i.test(term) ? null : term.toLowerCase(),
      boost: { title: 8, titles: 2, text: 1 },
      // The browser gets the text of these functions, so they cannot use other names of this file.
      boostDocument: (id: string) =>
        (/^\/docs\/[^/]+$/.test(id) ? 1 : /^\/api\/(?!.*(kafkajs|unexported))/.test(id) ? 0.7 : 0.4) *
        (id.includes('#row-') ? 0.6 : 1),
    },
  },
};

function sectionsOf(tokens: readonly Token[], isApi: boolean): Section[] {
  const sections: Section[] = [];
  let heading: Section | undefined;
  let row: Section | undefined;
  for (const [index, token] of tokens.entries()) {
    const anchor = token.attrGet('id');
    const titles = heading?.titles ?? [];
    if (token.type === 'heading_open') {
      const level = token.markup.length;
      if (isApi && level > MAX_API_LEVEL) continue;
      heading = { anchor: anchor!, titles: [...titles.slice(0, level - 1), titleOf(tokens[index + 1]!)], text: '' };
      sections.push(heading);
    } else if (token.type === 'tr_open' && anchor !== null && !isApi) {
      row = { anchor, titles: [...titles, titleOf(tokens[index + 2]!)], text: '' };
      sections.push(row);
    } else if (token.type === 'tr_close') row = undefined;
    else if (heading !== undefined) (row ?? heading).text += ` ${textOf(token)}`;
  }
  return sections;
}

/** The list of results shows titles as HTML. */
function titleOf(token: Token): string {
  return textOf(token).trim().replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

function textOf({ type, children, content }: Token): string {
  if (type === 'softbreak') return ' ';
  return type === 'html_inline' ? '' : (children?.map(textOf).join('') ?? content);
}
