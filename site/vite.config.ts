/** Serves the built site. `vitepress preview` would listen on all addresses. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig, type Plugin } from 'vite';

const HTML = join(import.meta.dirname, 'dist', 'html');

/** Vite's own response has no page. */
const notFound: Plugin = {
  name: 'not-found',
  // Vite calls this handler after that of other files, and after it has turned a folder into its index.html.
  configurePreviewServer:
    ({ middlewares }) =>
    () =>
      middlewares.use((request, response, next) => {
        const { pathname } = new URL(request.url!, 'http://site.invalid');
        if (pathname.endsWith('.html') && existsSync(join(HTML, pathname))) return next();
        response.writeHead(404, { 'content-type': 'text/html' }).end(readFileSync(join(HTML, '404.html')));
      }),
};

export default defineConfig({
  appType: 'mpa',
  build: { outDir: HTML },
  preview: { host: '127.0.0.1' },
  plugins: [notFound],
});
