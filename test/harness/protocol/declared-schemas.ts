/**
 * Finds every API, message and stored record that the project declares by importing all files of the schema folders. Tests
 * and scripts use this to miss none; the broker itself lists the APIs that it serves.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { requestHeader, responseHeader } from '../../../src/common/protocol/frames.ts';
import type { Api, MessageSchema, StoredRecord } from '../../../src/common/protocol/schema.ts';
import { codePath } from '../system/paths.ts';

export interface Declared {
  readonly apis: readonly Api[];
  readonly records: readonly StoredRecord[];
  /** Headers, requests, responses, stored records and all other messages of the `state` folder, each once. */
  readonly messages: readonly MessageSchema[];
  /** The number of imported files. */
  readonly files: number;
}

export async function declaredSchemas(): Promise<Declared> {
  const apiExports = await exportsOf('src/common/protocol/apis');
  const stateExports = await exportsOf('src/common/protocol/state');
  const apis = apiExports.values.filter(isApi).sort((left, right) => left.key - right.key);
  const stored = stateExports.values.filter(isMessage);
  const messages = [
    requestHeader,
    responseHeader,
    ...apis.flatMap(({ request, response }) => [request, response]),
    ...stored,
  ];
  return { apis, records: stored.filter(isStoredRecord), messages, files: apiExports.files + stateExports.files };
}

async function exportsOf(folder: string): Promise<{ values: unknown[]; files: number }> {
  const directory = codePath(folder);
  const files = readdirSync(directory)
    .filter((file) => file.endsWith('.ts') && !file.includes('.test.'))
    .sort();
  const modules = await Promise.all(files.map((file) => import(pathToFileURL(join(directory, file)).href)));
  return { values: modules.flatMap((module) => Object.values(module as object)), files: files.length };
}

function isMessage(value: unknown): value is MessageSchema {
  return typeof value === 'object' && value !== null && 'fields' in value && 'flexible' in value && 'name' in value;
}

function isApi(value: unknown): value is Api {
  return typeof value === 'object' && value !== null && 'request' in value && 'response' in value && 'key' in value;
}

function isStoredRecord(value: MessageSchema): value is StoredRecord {
  return 'type' in value;
}
