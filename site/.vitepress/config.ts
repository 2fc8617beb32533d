/** The site of `npm run docs`. Loading this file writes the pages, because VitePress lists them before it calls any hook. */
import { rmSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { writeApi } from '../api.ts';
import { checkLinks } from '../check-links.ts';
import { markdown } from '../markdown.ts';
import { writePages } from '../pages.ts';
import { BASE, PAGES } from '../paths.ts';
import { search } from '../search.ts';
import { readSidebar } from '../sidebar.ts';

rmSync(PAGES, { recursive: true, force: true });
writePages(await writeApi());

export default defineConfig({
  title: 'Sluice',
  description: 'Documentation for Sluice, a Kafka-compatible broker, client and CLI in one npm package.',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  base: BASE,
  srcDir: PAGES,
  outDir: 'dist/html',
  cacheDir: 'dist/cache',
  metaChunk: true,
  markdown,
  // `checkLinks` replaces this check.
  ignoreDeadLinks: true,
  buildEnd: ({ outDir }) => checkLinks(outDir),
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/', activeMatch: '^/docs/' },
      { text: 'FAQ', link: '/docs/reference/faq' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar: readSidebar(),
    outline: [2, 3],
    docFooter: { prev: false, next: false },
    search: { provider: 'local', options: search },
  },
  // The largest chunk is the index of the search, which is loaded on demand. Minifying each page would only cost time.
  vite: { build: { chunkSizeWarningLimit: 4096, reportCompressedSize: false, minify: false, target: 'esnext' } },
});
