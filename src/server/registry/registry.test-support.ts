/** A registry on a real port, with its records in memory. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { systemClock } from '../../common/base/clock.ts';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { openHttpServer } from '../http/listener.ts';
import { IN_PROCESS, type JobRunner } from './checker/schema-checker.ts';
import { createCommands } from './commands.ts';
import { OPEN_ACCESS, type RegistryAccess } from './permissions.ts';
import { Registry } from './registry.ts';
import { MemoryStore } from './store/memory-store.test-support.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests inspect bodies of many shapes
type Json = any;

export class TestRegistry {
  readonly store: MemoryStore;
  url = '';
  access: RegistryAccess = OPEN_ACCESS;

  private constructor(store: MemoryStore) {
    this.store = store;
  }

  static async open(t: TestContext, runner: JobRunner = IN_PROCESS): Promise<TestRegistry> {
    const options = { clock: systemClock, logger: silentLogger, runner };
    const self = new TestRegistry(new MemoryStore(createCommands(options).prepare));
    const registry = new Registry({ ...options, store: self.store, clusterId: () => 'cluster' });
    const address = { host: '127.0.0.1', port: 0, remedy: '' };
    const server = await openHttpServer(address, (exchange) => registry.serve(exchange, self.access), options);
    self.url = server.url;
    t.after(() => Promise.all([server.close(), registry.close()]));
    return self;
  }

  /** `request` is a method and a path, as in `GET /subjects`. */
  async send(request: string, body?: unknown): Promise<{ status: number; body: Json }> {
    const [method, path] = request.split(' ') as [string, string];
    const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' };
    const response = await fetch(this.url + path, { method, headers, body: JSON.stringify(body) ?? null });
    return { status: response.status, body: JSON.parse((await response.text()) || 'null') };
  }

  async ok(request: string, body?: unknown): Promise<Json> {
    const response = await this.send(request, body);
    assert.ok(response.status < 300, `${request}: ${JSON.stringify(response.body)}`);
    return response.body;
  }

  /** Returns the message. */
  async fails(code: number, request: string, body?: unknown): Promise<string> {
    const response = await this.send(request, body);
    assert.equal(response.body?.error_code, code, `${request}: ${JSON.stringify(response.body)}`);
    assert.equal(response.status, Number(String(code).slice(0, 3)));
    return response.body.message;
  }

  /** Returns the id. */
  async register(subject: string, body: object, query = ''): Promise<number> {
    return (await this.ok(`POST /subjects/${encodeURIComponent(subject)}/versions${query}`, body)).id;
  }
}

/** The body for an Avro record whose fields are strings. A name that ends with `?` has a default. */
export function record(...names: string[]): { schema: string } {
  const fields = names.map((name) => {
    return name.endsWith('?') ? { name: name.slice(0, -1), type: 'string', default: '' } : { name, type: 'string' };
  });
  return { schema: JSON.stringify({ type: 'record', name: 'Order', fields }) };
}

/** A record with a field of the type Order, which is in this subject. */
export function referrer(subject: string, version = 1): { schema: string; references: object[] } {
  const schema = JSON.stringify({ type: 'record', name: 'Invoice', fields: [{ name: 'order', type: 'Order' }] });
  return { schema, references: [{ name: 'Order', subject, version }] };
}
