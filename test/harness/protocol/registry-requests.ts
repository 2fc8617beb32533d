/** Plain requests to a schema registry, without retries or a client's other logic. */
import assert from 'node:assert/strict';
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';

export interface RegistryResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Record<string, unknown>;
}

export function basic(user: string, password = 'secret'): { authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` };
}

export function registryAt(url: string, options: RequestOptions = {}) {
  const send = (method: string, path: string, body?: object): Promise<RegistryResponse> =>
    new Promise((resolve, reject) => {
      const headers = { ...(body && { 'content-type': 'application/json' }), ...options.headers };
      const request = url.startsWith('https') ? httpsRequest : httpRequest;
      request(url + path, { ...options, method, headers, agent: false }, (response) => {
        response.toArray().then((parts) => {
          const text = Buffer.concat(parts).toString();
          resolve({ status: response.statusCode!, headers: response.headers, body: JSON.parse(text || '{}') });
        }, reject);
      })
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
  return {
    send,
    status: async (method: string, path: string, body?: object) => (await send(method, path, body)).status,
    /** `schema` is Avro, unless `more` has another `schemaType`. */
    async register(subject: string, schema: unknown, more: object = {}): Promise<{ id: number; guid: string }> {
      const text = 'schemaType' in more && typeof schema === 'string' ? schema : JSON.stringify(schema);
      const { status, body } = await send('POST', `/subjects/${subject}/versions`, { schema: text, ...more });
      assert.equal(status, 200, JSON.stringify(body));
      return body as { id: number; guid: string };
    },
  };
}

/** An Avro record with one int. */
export function recordSchema(name: string): object {
  return { type: 'record', name, fields: [{ name: 'count', type: 'int' }] };
}
