/**
 * How the search matches and ranks results. VitePress sends the source text of each function to the browser, so these
 * functions cannot use imports or any other name in this file.
 */
import type { Options, SearchOptions } from 'minisearch';
import { BASE } from './paths.ts';

/** Used both to build the index and to parse queries. */
export const indexOptions: Pick<Options, 'tokenize' | 'processTerm'> = { tokenize, processTerm };

export const searchOptions: SearchOptions = {
  // MiniSearch multiplies each score by the number of matching terms, which favors complete matches.
  combineWith: 'OR',
  // Only the last word can be incomplete.
  prefix: (_term, index, terms) => index === terms.length - 1,
  fuzzy: (term) => (term.length > 5 ? 1 : false),
  // These stems appear in questions on any subject.
  boostTerm: (term) => (/^(best|data|differenc|get|kafka|mean|need|understand|work)$/.test(term) ? 0.3 : 1),
  weights: { prefix: 0.2, fuzzy: 0.2 },
  boost: { title: 1.5, titles: 0.5, text: 1 },
  // Most documents are short table rows, so the default length normalization would bury whole sections.
  bm25: { k: 1.2, b: 0.55, d: 0.5 },
  // An ID starts with the base path. Generated source is the only way to pass a value to the browser's copy.
  boostDocument: new Function('id', `return (${boostDocument})(id.slice(${BASE.length - 1}))`) as typeof boostDocument,
};

/**
 * Splits text into words and drops stop words. An identifier such as `retention.ms` or `seekToEnd` yields both its parts and
 * the whole name, so that exact matches rank first. `field` is undefined for a query.
 */
function tokenize(text: string, field?: string): string[] {
  const stopWords =
    /^(an?|and|any|are|as|at|be|between|by|can?|do|does|for|from|has|have|how|i|if|in|into|is|it|its|me|my|of|on|or|possible|s|should|that|the|their|there|this|to|use|using|versus|via|vs|way|we|what|when|which|why|will|with|you|your)$/i;
  const allWords = text.replaceAll(/n['’]t\b/g, ' not').match(/[\p{L}\p{N}]+(?:[._][\p{L}\p{N}]+)*/gu) ?? [];
  const words = allWords.filter((word) => !stopWords.test(word));
  // In a longer query, the product name says nothing about the subject.
  const subject = words.filter((word) => !/^(apache|kafka|sluice)$/i.test(word));
  const dropsProduct = field === undefined && subject.length > 1 && !/kafka (connect|streams)\b/i.test(text);
  return (dropsProduct ? subject : words).flatMap((word) => {
    const parts = word.split(/[._]|(?<=[a-z]{2})(?=[A-Z][a-z])/);
    return parts.length > 1 && word !== 'ZooKeeper' ? [...parts.filter((part) => !stopWords.test(part)), word] : [word];
  });
}

/** Strips common suffixes, and maps synonyms to a single stem. */
function processTerm(term: string): string {
  const stem = term
    .toLowerCase()
    .replace(/(?<=..)ie[sd]$/, 'y')
    .replace(/(?<=..[^su])s$/, '')
    .replace(/(?<=...)(ing|ed|e)$|(?<=....[st])ion$|(?<=.....)ly$/, '')
    .replace(/(?<=..)([gmnpt])\1$/, '$1');
  const synonyms: Record<string, string> = {
    messag: 'record',
    ssl: 'tls',
    server: 'broker',
    several: 'multipl',
    retriev: 'read',
    unabl: 'cannot',
    healthy: 'health',
    remov: 'delet',
    publish: 'send',
    sent: 'send',
    configur: 'config',
    configurat: 'config',
    auth: 'authenticat',
    login: 'authenticat',
  };
  return Object.hasOwn(synonyms, stem) ? synonyms[stem]! : stem;
}

/** The FAQ and the guides rank first, followed by reference pages, the API, and everything else. */
function boostDocument(id: string): number {
  if (id.startsWith('/docs/reference/faq.')) return 1.25;
  if (/^\/api\/(?!.*kafkajs)/.test(id)) return 0.4;
  if (!/^\/(docs\/(guides|runbooks|reference)\/|#)/.test(id)) return 0.3;
  return /#row-|\/(cli|configuration|registry-api)\.html/.test(id) ? 0.6 : 1;
}
