/**
 * Bundles the pages of the console into dist/bundle/console: `index.html`, and what it loads from `/assets/`. The pages
 * need no other host and no other file.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Bundle } from './bundler.ts';

const root = join(import.meta.dirname, '..', '..');
const source = join(root, 'src', 'tools', 'console', 'web');
const target = join(root, 'dist', 'bundle', 'console');

rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
const bundle = new Bundle('bundle/console');
await bundle.write(
  {
    input: join(source, 'main.tsx'),
    platform: 'browser',
    tsconfig: join(source, 'tsconfig.json'),
    transform: { target: 'es2022' },
  },
  { file: join(target, 'console.js'), format: 'esm', minify: true },
);

// Later files override earlier ones: first the chart library, then tokens.css and the rest in the order of their names.
const styles = join(source, 'styles');
const sheets = [
  join(root, 'node_modules', 'uplot', 'dist', 'uPlot.min.css'),
  join(styles, 'tokens.css'),
  ...readdirSync(styles)
    .filter((name) => name !== 'tokens.css')
    .sort()
    .map((name) => join(styles, name)),
];
writeFileSync(join(target, 'console.css'), sheets.map((file) => readFileSync(file, 'utf8')).join('\n'));
bundle.addInputs(sheets);
for (const file of ['index.html', 'icon.svg']) cpSync(join(source, file), join(target, file));
