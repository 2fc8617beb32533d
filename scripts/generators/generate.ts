/**
 * The program behind `npm run generate`: runs every `write-*` generator in this directory. With `--check`, the generators write
 * nothing and report each file that is out of date.
 */
import { readdirSync } from 'node:fs';

const generators = readdirSync(import.meta.dirname).filter((name) => name.startsWith('write-') && name.endsWith('.ts'));
for (const name of generators.sort()) {
  try {
    await import(`./${name}`);
  } catch (error) {
    console.error(`${name} failed:`, error);
    process.exitCode = 1;
  }
}
