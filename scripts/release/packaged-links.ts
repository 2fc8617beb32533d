/** The npm package has the manual, but not the sources and the contributor docs that it links to. */
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { projectRoot } from '../../test/harness/system/paths.ts';

const LINK = /\[((?:[^[\]]|\[[^[\]]*\])+)\]\(([^)\s#]+)(#[^)\s]*)?\)/g;

/** Points each link to a file that `folder` lacks at `sourceUrl`. Without that URL, names the file instead of linking it. */
export function replaceDeadLinks(folder: string, sourceUrl: string | undefined): void {
  for (const page of globSync('**/*.md', { cwd: folder })) {
    const replace = (link: string, text: string, target: string, anchor = ''): string => {
      const path = posix.join(posix.dirname(page.replaceAll(sep, '/')), target);
      if (existsSync(join(folder, path)) || !existsSync(join(projectRoot, path))) return link;
      if (sourceUrl !== undefined) return `[${text}](${sourceUrl}/${path}${anchor})`;
      return text.includes(path) ? text : `${text} (\`${path}\` in the repository)`;
    };
    writeFileSync(join(folder, page), readFileSync(join(folder, page), 'utf8').replace(LINK, replace));
  }
}
