/** Finds a page of the manual by its name alone, which is how the console's URLs identify it. */

/** In search order. The names of user pages are unique, but a page in `internals` may have the same name as one of them. */
const FOLDERS = ['guides', 'runbooks', 'reference', '.', 'internals'];

/** The path of the named page, relative to docs/. */
export function findPage(name: string, exists: (path: string) => boolean): string | undefined {
  return FOLDERS.map((folder) => `${folder}/${name}.md`).find(exists);
}

/** The name of the page that a link on the page at `from` leads to. Undefined unless that is the same page or a user page. */
export function pageNameOf(link: string, from: string): string | undefined {
  if (link === '') return /([\w-]+)\.md$/.exec(from)?.[1];
  const path = link.includes('/') ? link.replace(/^\.\.\//, '') : from.replace(/[^/]+$/, link);
  return /^(?:guides|runbooks|reference)\/([\w-]+)\.md$/.exec(path)?.[1];
}

/** As GitHub derives it, which the manual's own links rely on. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}
