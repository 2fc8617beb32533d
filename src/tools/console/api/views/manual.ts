/** Serves the manual of the installed version, so that links to it work without internet access. */

import { join } from 'node:path';
import type { FileSystem } from '../../../../common/base/files/file-system.ts';
import { RequestError } from '../../../../server/http/request-error.ts';
import type { ManualPage } from '../api-types.ts';
import { findPage } from '../manual-pages.ts';
import type { Route } from '../route.ts';

const PAGE_NAME = /^[\w-]{1,100}$/;

export function manualRoutes(directory: string, files: Pick<FileSystem, 'exists' | 'readFile'>): Route[] {
  const readPage = (name: string): ManualPage => {
    const path = PAGE_NAME.test(name) ? findPage(name, (each) => files.exists(join(directory, each))) : undefined;
    if (path === undefined) throw new RequestError(404, 'NOT_FOUND', `The manual has no page ${name}.`);
    return { path, markdown: files.readFile(join(directory, path)).toString() };
  };
  return [
    {
      method: 'GET',
      path: '/api/manual/:name',
      handle: async ({ params }) => readPage(params['name']!),
    },
  ];
}
