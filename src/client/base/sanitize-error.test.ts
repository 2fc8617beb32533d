import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'node:url';
import { inspect, types } from 'node:util';
import pino from 'pino';
import { SluiceError } from '../../common/base/errors.ts';
import { ClientLog } from './client-log.ts';
import { describeError } from './describe-error.ts';
import { sanitizeError } from './sanitize-error.ts';

const HREF = 'https://app:SECRET@pay.example/charges?key=SECRET';
const config = { url: HREF, headers: { Authorization: 'Bearer SECRET' } };

class HttpError extends Error {
  override name = 'HttpError';
  toJSON() {
    return { message: this.message, config: this.config };
  }
}

class Login {
  password = 'SECRET';
  session = {};
  toJSON = () => 'a login';
  [inspect.custom]() {
    return 'a login';
  }
}

class PrivateError extends Error {
  #status = 503;
  config = config;
  get status() {
    return this.#status;
  }
  override toString() {
    return `failed with ${this.#status}`;
  }
  toJSON() {
    return { status: this.#status, config };
  }
  [inspect.custom]() {
    return `status ${this.#status}`;
  }
}

const withFields = (fields: object) => Object.assign(new HttpError('status 503'), fields);
const withCause = (cause: unknown) => new Error('status 503', { cause });
const response = () =>
  Object.defineProperty(new Response('', { status: 503, headers: { 'set-cookie': 'SECRET' } }), 'url', { value: HREF });
const cyclic = withFields({ config });
cyclic.cause = withCause(cyclic);

for (const [title, error] of [
  ['the config of an axios error', withFields({ config, response: { status: 503, config } })],
  ['a Response as the cause', withCause(response())],
  ['a thrown Response', response()],
  ['a Request as the cause', withCause(new Request('https://pay.example/?key=SECRET', config))],
  ['Headers as the cause', withCause(new Headers(config.headers))],
  ['a URL as the cause', withCause(new URL(HREF))],
  ['a legacy URL as the cause', withCause(parse(HREF))],
  ['a string with a URL as the cause', withCause(HREF)],
  ['a thrown object', { status: 503, ...config, request: config, error: withFields({ config, url: HREF }) }],
  ['URL properties', withFields({ input: HREF, path: '/charges?key=SECRET', requestUrl: 'charges?key=SECRET' })],
  ['a URL inside a property', withFields({ cmd: `curl '${HREF}'` })],
  ['raw headers', withFields({ _header: 'Cookie: SECRET', authorization: 'SECRET' })],
  ['a hidden property', Object.defineProperty(withFields({}), 'config', { value: config })],
  ['an aggregated error', new AggregateError([1, 2, 3, 4, withFields({ config })], 'status 503')],
  ['a nested error', withFields({ original: withFields({ config }) })],
  ['URLSearchParams as the cause', withCause(new URLSearchParams('key=SECRET'))],
  ['a Map as the cause', withCause(new Map(Object.entries(config)))],
  ['a Response inside a thrown object', { status: 503, response: response() }],
  ['a cause that hides its own password', withCause(new Login())],
  ['an error that hides its own password', withFields({ config, [inspect.custom]: () => 'status 503' })],
  ['an error with private fields', new PrivateError('status 503')],
  ['a cycle', cyclic],
]) {
  test(`no log or description has the credentials in ${title}`, () => {
    const show = (value: unknown) => inspect(value, { depth: null, showHidden: true });
    const before = show(error);
    const texts = [0, 1, 2].map((depth) => describeError(error, { depth }));
    new ClientLog({ warn: (_, copy) => texts.push(show(copy)) }).warn('failed', error);
    new ClientLog(pino({}, { write: (line) => texts.push(line) })).warn('failed', error);
    assert.equal(texts.length, 5);
    for (const text of texts) {
      assert.doesNotMatch(text, /SECRET/);
      assert.match(text, /503/);
    }
    assert.equal(show(error), before);
  });
}

test('the copy keeps the class, message, stack, causes, aggregated errors and primitive properties', () => {
  const cause = new AggregateError([new DOMException('too slow', 'TimeoutError')], `GET ${HREF} failed`);
  const error = withFields({ config, cause, code: 'E_HTTP', status: 503, query: 'select ?', security: 'tls' });
  const copy = sanitizeError(error);
  assert.ok(copy instanceof HttpError && types.isNativeError(copy) && copy.cause instanceof AggregateError);
  assert.deepEqual(Object.keys(copy).sort(), ['cause', 'code', 'name', 'query', 'security', 'status']);
  assert.deepEqual(
    [copy.message, copy.stack, copy.cause.message],
    [error.message, error.stack, 'GET https://[hidden]@pay.example/charges?[hidden] failed'],
  );
  assert.doesNotMatch(copy.cause.stack, /SECRET/);
  const [timeout] = copy.cause.errors;
  assert.deepEqual([timeout.name, timeout.message, timeout.code], ['TimeoutError', 'too slow', 23]);
  assert.match(inspect(copy, { depth: null }), /too slow/);
});

test('an error with nothing to remove is passed as it is', () => {
  const refused = Object.assign(new Error('refused'), { code: 'ECONNREFUSED', port: 5432 });
  for (const error of [
    new Error('https://pay.example/charges'),
    withCause(new AggregateError([refused])),
    new DOMException('aborted'),
    new SluiceError('ABORTED', 'aborted', { cause: refused }),
    { status: 503 },
    'failed',
    null,
  ])
    assert.equal(sanitizeError(error), error);
});

test('the formatters of a class with private fields work on the copy', () => {
  const copy = sanitizeError(new PrivateError());
  assert.deepEqual([inspect(copy), JSON.stringify(copy)], ['status 503', '{"status":503}']);
  assert.deepEqual([copy.status, String(copy)], [503, 'failed with 503']);
});

test('a getter neither reveals its value nor makes a description fail', () => {
  const cause = {
    url: HREF,
    get password() {
      return 'SECRET';
    },
    get broken() {
      throw new Error('closed');
    },
  };
  assert.equal(describeError(withCause(cause)), "status 503: { url: 'https://pay.example/charges' }");
  assert.doesNotMatch(inspect(sanitizeError(withCause(cause))), /SECRET/);
});

test("an error's getters run only when the logger reads them", () => {
  let calls = 0;
  class ApiError extends Error {
    response = { status: 503 };
    get body() {
      return ++calls;
    }
  }
  const error = Object.defineProperties(new ApiError(), {
    token: { enumerable: true, get: () => ++calls && 'SECRET' },
    url: { enumerable: true, get: () => ++calls && HREF },
  });
  const copy = sanitizeError(error);
  assert.doesNotMatch(inspect(copy), /SECRET/);
  assert.equal(calls, 0);
  assert.deepEqual([copy.body, copy.token, copy.url], [1, 'SECRET', undefined]);
});

test('an asynchronous getter or formatter that needs a removed field causes no rejection', async () => {
  class ApiError extends Error {
    response = { status: 503 };
    get body() {
      return Promise.resolve().then(() => this.response.status);
    }
    async toJSON() {
      return { body: this.body, status: this.response.status };
    }
  }
  await assert.doesNotReject(sanitizeError(new ApiError()).toJSON());
});

test("a logger that reads own properties sees none of the class's getters and formatters", () => {
  class ApiError extends Error {
    response = { headers: {} };
    get token() {
      return 'SECRET';
    }
    toJSON() {
      return {};
    }
  }
  const copy = sanitizeError(new ApiError('failed'));
  assert.deepEqual(
    Object.getOwnPropertyNames(copy).filter((key) => /^to/.test(key)),
    [],
  );
  assert.deepEqual([copy instanceof ApiError, inspect(copy).startsWith('ApiError: failed')], [true, true]);
});

test("a formatter reads the fields of a logger's masked clone", () => {
  class ApiError extends Error {
    response = { headers: {} };
    token = 'SECRET';
    toJSON() {
      return this.token;
    }
  }
  const clone = Object.create(Object.getPrototypeOf(sanitizeError(new ApiError())), { token: { value: 'masked' } });
  assert.equal(clone.toJSON(), 'masked');
});

test('descriptions keep collections and class names', () => {
  class Order {
    id = 7;
  }
  const texts = [new Set(['A1']), new Map([['A1', 2]]), new Order(), new Login()].map((each) => describeError(each));
  assert.deepEqual(texts, ["Set(1) { 'A1' }", "Map(1) { 'A1' => 2 }", 'Order { id: 7 }', 'a login']);
});

test('an endless chain of causes is cut', () => {
  const endless = () => Object.defineProperty(new Error('again'), 'cause', { get: endless });
  assert.equal(sanitizeError(endless()).cause.message, 'again');
});
