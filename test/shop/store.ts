/** The object store of a shop: a directory or MinIO. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findS3Program, startS3Server } from '../harness/object-store/s3-server.ts';

/** By key. */
export type Objects = ReadonlyMap<string, Buffer>;

export interface Store {
  /** For brokers and commands. */
  readonly environment: Readonly<Record<string, string>>;
  url(prefix: string): string;
  keys(): Promise<string[]>;
  get(key: string): Promise<Buffer>;
  put(key: string, content: Buffer): Promise<void>;
  remove(key: string): Promise<void>;
  close(): Promise<void>;
}

export function directoryStore(root: string): Store {
  mkdirSync(root, { recursive: true });
  const isFile = (key: string) => statSync(join(root, key), { throwIfNoEntry: false })?.isFile();
  return {
    environment: {},
    url(prefix) {
      mkdirSync(join(root, prefix), { recursive: true });
      return `file://${join(root, prefix)}`;
    },
    keys: async () => readdirSync(root, { recursive: true, encoding: 'utf8' }).filter(isFile),
    get: async (key) => readFileSync(join(root, key)),
    async put(key, content) {
      mkdirSync(dirname(join(root, key)), { recursive: true });
      writeFileSync(join(root, key), content);
    },
    remove: async (key) => rmSync(join(root, key)),
    close: async () => rmSync(root, { recursive: true, force: true }),
  };
}

export async function minioStore(): Promise<Store> {
  const { value: program, reason } = await findS3Program('minio');
  const server = await startS3Server('minio', program ?? assert.fail(reason));
  const send = async (key: string, init?: RequestInit): Promise<Buffer> => {
    const response = await server.request(`/${key}`, init);
    assert.ok(response.ok, `${key}: status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  };
  return {
    // Without the endpoint, brokers and commands would turn to AWS.
    environment: { ...server.environment, AWS_ENDPOINT_URL: server.endpoint },
    url: (prefix) => `s3://${server.bucket}/${prefix}`,
    keys: () => server.keys(),
    get: (key) => send(key),
    put: async (key, content) => void (await send(key, { method: 'PUT', body: new Uint8Array(content) })),
    remove: async (key) => void (await send(key, { method: 'DELETE' })),
    close: () => server.stop(),
  };
}

export async function readObjects(store: Store): Promise<Objects> {
  return new Map(await Promise.all((await store.keys()).map(async (key) => [key, await store.get(key)] as const)));
}

export async function replaceObjects(store: Store, objects: Objects): Promise<void> {
  await Promise.all((await store.keys()).map((key) => store.remove(key)));
  await Promise.all([...objects].map(([key, content]) => store.put(key, content)));
}
