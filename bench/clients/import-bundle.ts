import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { projectRoot } from '../../test/harness/system/paths.ts';

/** Imports an entry point of a built checkout as an application would, so that all versions are compared in their published form. */
export function importBundle<Module>(entry: '.' | './kafkajs', checkout: string = projectRoot): Promise<Module> {
  const { exports } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  return import(pathToFileURL(join(checkout, exports[entry].import.default)).href);
}
