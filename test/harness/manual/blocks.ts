/** Reads the code blocks of a page of the manual. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../system/paths.ts';

/** The blocks in one language between this heading and the next. */
export function blocksOf(page: string, heading: string, language = 'sh'): string[] {
  const sections = readFileSync(join(projectRoot, 'docs', page), 'utf8').split(/^# |\n##+ /);
  const section = sections.find((each) => each.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no heading ${heading}`);
  return Array.from(section.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\n *\`\`\``, 'gs')), ([, block]) => block!);
}

export interface ShownCommand {
  readonly command: string;
  readonly output: string;
}

/** Splits a block of `console`: each command follows `$ `, may continue after a backslash, and is followed by its output. */
export function commandsOf(block: string): ShownCommand[] {
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const [, command, output] = /^((?:.*\\\n)*.*)\n?([\s\S]*)$/.exec(text)!;
      return { command: command!, output: output! };
    });
}
