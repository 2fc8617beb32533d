/** Searches the built site with the same index and options that a browser loads. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInNewContext } from 'node:vm';
import MiniSearch from 'minisearch';

const CHUNKS = join(import.meta.dirname, 'dist', 'html', 'assets', 'chunks');

/** @param {string} prefix */
function chunkPath(prefix) {
  const name = readdirSync(CHUNKS).find((each) => each.startsWith(prefix));
  if (name === undefined) throw new Error(`${CHUNKS} has no ${prefix} chunk; run npm run docs:build`);
  return join(CHUNKS, name);
}

const { default: json } = await import(pathToFileURL(chunkPath('@localSearchIndex')).href);
const site = runInNewContext(`${readFileSync(chunkPath('metadata.'), 'utf8')};window.__VP_SITE_DATA__`, { window: {} });
export const { base } = site;
const { options, searchOptions } = site.themeConfig.search.options.miniSearch;

/** The fields are those of VitePress's search box. ranking.ts overrides all of its default search options. */
export const index = MiniSearch.loadJSON(json, {
  fields: ['title', 'titles', 'text'],
  storeFields: ['title', 'titles'],
  searchOptions,
  ...options,
});
