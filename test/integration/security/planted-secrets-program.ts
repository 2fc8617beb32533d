/**
 * An application that has a secret in each client option that accepts one, and in which each of them fails. It prints
 * all logs, errors and health checks. Arguments: the secret, an open broker, a broker with SASL, and the echo server.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { Kafka, type KafkaConfig, logLevel } from '../../../src/client/kafkajs/index.ts';
import { Client, type ClientOptions } from '../../../src/client/public/client.ts';
import { RegistryConnection } from '../../../src/client/schemas/registry-connection.ts';
import type { RegistryOptions } from '../../../src/client/schemas/registry-options.ts';
import { until } from '../../../src/common/base/until.test-support.ts';

const [secret, open, secured, echo] = process.argv.slice(2) as [string, string, string, string];
const mechanism = 'OAUTHBEARER';
const user = { username: 'shop', password: secret };
const client = { clientId: 'shop', clientSecret: secret };
const withSecrets = `https://shop:${secret}@db.invalid/orders?filter=${secret}`;

const show = (place: string, ...values: unknown[]): void =>
  console.log(
    `${place}: ${inspect(values, { depth: 20, breakLength: Infinity, maxStringLength: null }).replace(/\n\s*/g, ' ')}`,
  );

function failToGetCredentials(): never {
  throw Object.assign(new Error(`{"client_secret":"${secret}"}`, { cause: new Error(secret) }), { body: secret });
}

function failInHandler(): never {
  throw new Error(`cannot reach ${withSecrets}`, { cause: new Error(`GET ${withSecrets}`) });
}

async function showFailure(place: string, call: () => unknown): Promise<void> {
  await assert.rejects(
    async () => call(),
    (error) => {
      show(place, error);
      return true;
    },
    place,
  );
}

function loggerOf(place: string) {
  const lines: unknown[] = [];
  const log = (...values: unknown[]): void => {
    lines.push(values);
    show(`${place} log`, ...values);
  };
  return { lines, warn: log, error: log, info: (line: string) => show(place, line) };
}

const REJECTED: Record<string, Partial<ClientOptions>> = {
  plain: { sasl: { mechanism: 'PLAIN', ...user } },
  scram: { sasl: { mechanism: 'SCRAM-SHA-256', ...user } },
  'delegation token': { sasl: { mechanism: 'SCRAM-SHA-256', ...user, delegationToken: true } },
  'bearer token': { sasl: { mechanism, token: () => secret } },
  'token endpoint 401': { sasl: { mechanism, tokenEndpoint: `${echo}/401?tenant=${secret}`, ...client } },
  'token endpoint URL': { sasl: { mechanism, tokenEndpoint: `http://localhost:/${secret}@127.0.0.1`, ...client } },
  'TLS key': { tls: { key: secret, passphrase: secret } },
  'broker URL': { brokers: `kafka://shop:${secret}@${secured}` },
};

const RETRIED: Record<string, ClientOptions['sasl']> = {
  'token function': { mechanism, token: failToGetCredentials },
  'token function with a string': { mechanism, token: () => Promise.reject(secret) },
  'token endpoint 503': { mechanism, tokenEndpoint: `${echo}/503`, ...client },
};

const REGISTRIES: Record<string, RegistryOptions> = {
  'registry password': { url: `${echo}/401`, auth: user },
  'registry URL': { url: `${echo.replace('//', `//shop:${encodeURIComponent(secret)}@`)}/503` },
  'registry URL with a slash': { url: echo.replace('//', `//localhost:/${secret}@`) },
  'registry token': { url: `${echo}/403`, auth: { token: secret } },
  'registry header': { url: `${echo}/400`, headers: () => ({ authorization: secret }) },
  'registry token function': { url: echo, auth: { token: failToGetCredentials } },
  'registry headers function': { url: echo, headers: failToGetCredentials },
};

const PROVIDERS: Record<string, KafkaConfig['sasl']> = {
  'kafkajs password': { mechanism: 'plain', ...user },
  'kafkajs token provider': { mechanism: 'oauthbearer', oauthBearerProvider: failToGetCredentials },
  'kafkajs custom provider': {
    mechanism: 'PLAIN',
    authenticationProvider: () => ({ authenticate: failToGetCredentials }),
  },
};

async function connectRejected(place: string, options: Partial<ClientOptions>): Promise<void> {
  await showFailure(place, async () => {
    await using rejected = new Client({ brokers: secured, logger: loggerOf(place), ...options });
    await rejected.connect({ timeoutMs: 3000 });
  });
}

/** Runs until the client has warned that it cannot connect. */
async function keepRetrying(place: string, sasl: ClientOptions['sasl']): Promise<void> {
  const logger = loggerOf(place);
  const retrying = new Client({ brokers: secured, sasl, logger });
  const [consumer, queue] = [retrying.consumer({ groupId: 'shop', topics: ['orders'] }), retrying.queue('emails')];
  consumer.run(() => undefined).catch((error: unknown) => show(place, error));
  queue.process(() => undefined).catch((error: unknown) => show(place, error));
  await until(() => logger.lines.length > 0);
  show(`${place} health`, consumer.health(), queue.health());
}

async function runHandlers(): Promise<void> {
  const logger = loggerOf('handler');
  await using healthy = new Client({ brokers: open, logger });
  await healthy.producer().send({ topic: 'orders', value: 'lamp' });
  const consumer = healthy.consumer({ groupId: 'handler', topics: ['orders'], offsetReset: 'earliest' });
  // The promise rejects with the application's own error.
  consumer.run(failInHandler).catch(() => undefined);
  await until(() => consumer.health().reason.includes('cannot reach'));
  show('handler health', consumer.health());

  const kafkajs = new Kafka({ brokers: [open] }).consumer({
    groupId: 'kafkajs',
    retry: { retries: 0, restartOnFailure: failInHandler },
  });
  const crashed = new Promise((resolve) => kafkajs.on(kafkajs.events.CRASH, resolve));
  kafkajs.on(kafkajs.events.CRASH, failInHandler);
  await kafkajs.connect();
  await kafkajs.subscribe({ topics: ['orders'], fromBeginning: true });
  await kafkajs.run({ eachMessage: failInHandler });
  await crashed;
}

await Promise.all([
  ...Object.entries(REJECTED).map(([place, options]) => connectRejected(place, options)),
  ...Object.entries(RETRIED).map(([place, sasl]) => keepRetrying(place, sasl)),
  ...Object.entries(REGISTRIES).map(([place, options]) =>
    showFailure(place, () =>
      new RegistryConnection({ ...options, operationTimeoutMs: 3000 }).request('GET', '/subjects'),
    ),
  ),
  ...Object.entries(PROVIDERS).map(([place, sasl]) =>
    showFailure(place, () =>
      new Kafka({ brokers: [secured], sasl, retry: { retries: 0 }, logLevel: logLevel.DEBUG }).admin().connect(),
    ),
  ),
  runHandlers(),
]);
// The clients that keep retrying are still open.
process.stdout.write('finished\n', () => process.exit(0));
