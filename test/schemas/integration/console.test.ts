/** The console's routes for subjects, and its records with schemas. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { Client } from '../../../src/client/public/client.ts';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { writeSchemaId } from '../../../src/common/schemas/framing.ts';
import type { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';
import type {
  BrowsedRecord,
  ChangedLine,
  DeadLetters,
  JobDetails,
  JobList,
  RecordsEvent,
  RegisteredVersion,
  SchemaCheck,
  SchemaExample,
  SchemaVersion,
  SubjectDetails,
  SubjectList,
  TopicSchemas,
} from '../../../src/tools/console/api/api-types.ts';
import { MAX_WORK_MS } from '../../../src/tools/console/api/schemas/schema-processes.ts';
import { brokerAccess } from '../../../src/tools/console/broker-access.ts';
import { type ConsoleClient, consoleAt, openConsole } from '../../harness/console/console-client.ts';
import { EXACT_ORDER, orderSchema, SMALL_ORDER } from '../../harness/console/schema-examples.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

const get = (page: ConsoleClient, path: string) => page.send('GET', `/api/topics/${path}`, { cookie: page.cookie });

async function events(page: ConsoleClient, topic: string, query: Record<string, string> = {}): Promise<RecordsEvent[]> {
  const { text, status } = await get(page, `${topic}/records?${new URLSearchParams({ from: 'oldest', ...query })}`);
  assert.equal(status, 200, text);
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

async function browse(...parameters: Parameters<typeof events>): Promise<BrowsedRecord[]> {
  const all = await events(...parameters);
  assert.deepEqual(
    all.filter(({ type }) => type === 'error'),
    [],
  );
  return all.flatMap((event) => (event.type === 'record' ? [event.record] : []));
}

const register = (page: ConsoleClient, subject: string, schema: string, more: object = {}) =>
  page.call<RegisteredVersion>('POST', `/api/subjects/${encodeURIComponent(subject)}/versions`, {
    type: 'AVRO',
    schema,
    ...more,
  });

const send = (
  page: ConsoleClient,
  topic: string,
  values: readonly string[],
  valueSchema: object = { subject: `${topic}-value` },
) =>
  page.call('POST', `/api/topics/${topic}/records`, {
    records: values.map((value) => ({ key: null, value, valueSchema })),
  });

describe('schemas in the console', () => {
  let broker: EmbeddedBroker;
  let client: Client;
  let page: ConsoleClient;
  let id: number;
  const offsets = async (query: Record<string, string>) =>
    (await browse(page, 'orders', query)).map(({ offset }) => offset);

  before(async () => {
    const topics = { orders: 1, bare: 1, shapes: 1, many: 1, live: 1, guid: 1, events: 1 };
    broker = await startBroker({ topics, schemaRegistry: true });
    client = new Client({ brokers: broker.bootstrapServers });
    page = await openConsole({ bootstrapServers: broker.bootstrapServers });
    ({ id } = await register(page, 'orders-value', orderSchema()));
    await send(page, 'orders', [EXACT_ORDER, SMALL_ORDER]);
    for (const value of [Buffer.from([0, 0, 0, 0, id, 0xff]), Buffer.from([0, 0, 0, 1, 0, 2]), '{"orderId":4711}']) {
      await client.producer().send({ topic: 'orders', value });
    }
  });
  after(async () => {
    await page[Symbol.asyncDispose]();
    await client.close();
    await broker.close();
  });

  it('shows records at full precision with their subject, and the reason and raw bytes for undecodable ones', async () => {
    const [exact, small, damaged, unknown, plain] = (await browse(page, 'orders')).map(({ value }) => value!);
    const origin = { id, subject: 'orders-value', version: 1, message: null, isTruncated: false };
    assert.deepEqual(exact!.decoded, { ...origin, json: EXACT_ORDER, reason: null, type: 'AVRO' });
    assert.equal(exact!.kind, 'binary');
    assert.equal(small!.decoded?.json, SMALL_ORDER);
    assert.deepEqual([damaged!.decoded?.json, damaged!.decoded?.subject], [null, 'orders-value']);
    assert.deepEqual(Buffer.from(damaged!.text, 'base64'), Buffer.from([0, 0, 0, 0, id, 0xff]));
    assert.match(unknown!.decoded!.reason!, /256.*not found/i);
    assert.deepEqual(plain, { kind: 'json', text: '{"orderId":4711}', bytes: 16, isTruncated: false });
  });

  it('filters on fields and searches the decoded text, in both directions', async () => {
    assert.deepEqual(await offsets({ filter: 'value.orderId == 4711' }), ['1', '4']);
    assert.deepEqual(await offsets({ filter: 'value.orderId == 4711', from: 'newest', limit: '1' }), ['4']);
    assert.deepEqual(await offsets({ filter: 'value.orderId == 9007199254740993' }), ['0']);
    assert.deepEqual(await offsets({ filter: 'value.orderId == 9007199254740992' }), []);
    assert.deepEqual(await offsets({ value: '4711' }), ['1', '4']);
    assert.deepEqual(await offsets({ value: 'PRICE', case: 'ignore', filter: 'offset > 0' }), ['1']);
    assert.deepEqual(await offsets({ value: '4711', header: 'trace' }), []);
    const wrong = await get(page, 'orders/records?filter=value.orderId+%3D+1');
    assert.equal(wrong.status, 400);
    assert.match(wrong.text, /==/);
  });

  it('continues a filtered search on the next page without losing a record of a large batch', async () => {
    const producer = client.producer({ lingerMs: 50 });
    await Promise.all(Array.from({ length: 1200 }, (_, n) => producer.send({ topic: 'many', value: `{"n":${n}}` })));
    const found: number[] = [];
    for (let from: string | null = 'oldest'; from !== null;) {
      for (const event of await events(page, 'many', { from, filter: 'value.n % 2 == 1', limit: '280' })) {
        if (event.type === 'record') found.push(Number(event.record.offset));
        else if (event.type === 'end') from = event.next;
        else assert.notEqual(event.type, 'error');
      }
    }
    assert.deepEqual(
      found,
      Array.from({ length: 600 }, (_, n) => 2 * n + 1),
    );
  });

  it('decodes and filters a live view', async () => {
    const response = await fetch(`${page.url}/api/topics/live/records?live=1&filter=value.orderId==4711`);
    let text = '';
    for await (const chunk of response.body!) {
      if (text === '') await send(page, 'live', [EXACT_ORDER, SMALL_ORDER], { subject: 'orders-value' });
      text += Buffer.from(chunk);
      if (text.includes('19.90')) break;
    }
    assert.doesNotMatch(text, /9007199254740993/);
  });

  it('exports raw bytes unless decoding is requested', async () => {
    assert.match((await get(page, 'orders/export?limit=1')).text, /"value":\{"base64"/);
    const [line] = (await get(page, 'orders/export?decode=1')).text.split('\n');
    assert.ok(line!.includes(`"value":${EXACT_ORDER}`), line);
    assert.match((await get(page, 'orders/export?decode=1&format=csv&filter=offset==1')).text, /,"\{""orderId"":4711,/);
    const report = await get(page, 'orders/export?format=csv&columns=offset,value.orderId&filter=offset==1');
    assert.match(report.text, /^\ufeff?offset,value.orderId\r\n1,4711\r\n$/);
    assert.equal((await get(page, 'orders/record?partition=0&offset=0&part=value&decode=1')).text, EXACT_ORDER);
  });

  it('names the field that cannot be encoded, and then sends no record', async () => {
    await assert.rejects(send(page, 'orders', [SMALL_ORDER, '{"orderId":"x","price":1}']), /400.*value.*orderId/);
    await assert.rejects(send(page, 'orders', [SMALL_ORDER], { subject: 'missing' }), /404.*SCHEMA_NOT_FOUND/);
    await assert.rejects(send(page, 'orders', [SMALL_ORDER], {}), /400.*schema subject is required/);
    assert.equal((await broker.records('orders')).length, 5);
  });

  it('offers examples that can be sent, and resends a decoded record with identical bytes', async () => {
    const next = { name: 'next', type: ['null', 'Order'] };
    const tags = { name: 'tags', type: { type: 'map', values: { type: 'fixed', name: 'Tag', size: 2 } } };
    const day = { name: 'day', type: { type: 'int', logicalType: 'date' } };
    const node = { properties: { size: { type: 'integer', minimum: 3 }, next: { $ref: '#' } }, required: ['size'] };
    const proto =
      'syntax = "proto3"; message A { string a = 1; } message B { int64 id = 1; repeated A items = 2; B next = 3; }';
    for (const [type, schema, expected, message] of [
      ['AVRO', orderSchema(next, tags, day), /"next":null,"tags":\{"key":"AAA="\},"day":"1970-01-01"/],
      ['JSON', JSON.stringify(node), /^\{"size":3\}$/],
      ['PROTOBUF', proto, /"items":\[\{"a":""\}\]/, 'B'],
    ] as const) {
      await register(page, type, schema, { type });
      const example = await page.call<SchemaExample>(
        'GET',
        `/api/topics/shapes/example?subject=${type}&message=${message ?? ''}`,
      );
      assert.match(example.json, expected);
      assert.deepEqual(example.messages, message === undefined ? [] : ['A', 'B']);
      await send(page, 'shapes', [example.json], { subject: type, message });
      const [first] = await browse(page, 'shapes', { from: 'newest', limit: '1' });
      const decoded = first!.value!.decoded!;
      assert.equal(decoded.message, message ?? null);
      await send(page, 'shapes', [decoded.json!], decoded);
      assert.deepEqual((await browse(page, 'shapes', { from: 'newest', limit: '1' }))[0]!.value, first!.value);
    }
  });

  it('finds the subject of a GUID in a header, and omits the header when re-encoding', async () => {
    const { guid } = await new RegistryClient({ url: broker.schemaRegistryUrl! }).register('guid-value', {
      schemaType: 'AVRO',
      schema: '"int"',
      references: [],
    });
    const name = '__value_schema_id';
    const header = { key: name, value: { base64: writeSchemaId({ guid: guid! }).toString('base64') } };
    const records = [
      { key: null, value: { base64: 'VA==' }, headers: [header] },
      { key: null, value: '42', headers: [header], valueSchema: { subject: 'guid-value' } },
    ];
    await page.call('POST', '/api/topics/guid/records', { records });
    const found = await browse(page, 'guid', { value: '42' });
    assert.deepEqual(
      found.map(({ value, headers }) => [value?.decoded?.json, value?.decoded?.subject, headers.length]),
      [
        ['42', 'guid-value', 1],
        ['42', 'guid-value', 0],
      ],
    );
  });

  it("decodes jobs, dead letters and Kafka's internal topics", async () => {
    await using queue = client.queue('jobs', {
      value: { serialize: (bytes: Buffer) => bytes, deserialize: (bytes: Buffer) => bytes },
    });
    void queue.process((job) => job.reject('no'));
    await queue.add(Buffer.from((await browse(page, 'orders'))[0]!.value!.text, 'base64'));
    const read = () => page.call<DeadLetters>('GET', '/api/queues/jobs/dead-letters').catch(() => undefined);
    await until(async () => (await read())?.letters.length === 1, 'the job is dead');
    assert.equal((await read())!.letters[0]!.decodedValue?.json, EXACT_ORDER);
    const job = await page.call<JobDetails>('GET', `/api/queues/jobs/job?id=${(await read())!.letters[0]!.jobId}`);
    const { jobs } = await page.call<JobList>('GET', '/api/queues/jobs/jobs?state=dead');
    assert.deepEqual([job.decodedValue?.json, jobs[0]?.decodedValue?.json], [EXACT_ORDER, EXACT_ORDER]);
    const [record] = await browse(page, '__consumer_offsets', { key: '"jobs"' });
    assert.equal(record?.key?.decoded?.type, 'INTERNAL');
  });

  it('checks, registers, compares, configures and deletes versions', async () => {
    const [subject, path] = ['a/b <c>', `/api/subjects/${encodeURIComponent('a/b <c>')}`];
    const check = (schema: string) => page.call<SchemaCheck>('POST', `${path}/check`, { type: 'AVRO', schema });
    assert.equal((await check(orderSchema())).isCompatible, true);
    await register(page, subject, orderSchema());
    const breaking = orderSchema({ name: 'country', type: 'string' });
    assert.match((await check(breaking)).reasons.join(), /country.*default/);
    await assert.rejects(register(page, subject, breaking), /409.*country/);
    await assert.rejects(register(page, subject, '{'), /400.*INVALID_SCHEMA/);
    await page.call('PATCH', path, { compatibility: 'NONE' });
    assert.equal((await register(page, subject, breaking)).version, 2);
    const lines = await page.call<ChangedLine[]>('GET', `${path}/differences?from=1&to=latest`);
    assert.ok(lines.some(({ change, text }) => change === 'added' && text.includes('country')));
    const references = [{ name: 'shop.Order', subject, version: 1 }];
    await register(page, 'list', '{"type":"array","items":"shop.Order"}', { references });
    assert.deepEqual((await page.call<SchemaVersion>('GET', '/api/subjects/list/versions/1')).references, references);
    const { referencedBy } = await page.call<SchemaVersion>('GET', `${path}/versions/1`);
    assert.deepEqual(referencedBy, [{ subject: 'list', version: 1 }]);
    await page.call('DELETE', `${path}/versions/2`, {});
    assert.deepEqual(await page.call<SubjectDetails>('GET', path), {
      name: subject,
      versions: [1],
      deletedVersions: [2],
      compatibility: { value: 'NONE', isInherited: false },
      mode: { value: 'READWRITE', isInherited: true },
    });
    await page.call('DELETE', '/api/subjects/list', {});
    const list = async (query: string) => (await page.call<SubjectList>('GET', `/api/subjects?${query}`)).subjects;
    assert.deepEqual(await list('filter=LIST'), []);
    assert.deepEqual(await list('filter=LIST&deleted=1'), [{ name: 'list', isDeleted: true, latest: null }]);
    assert.deepEqual(await list('page=1'), []);
    await page.call('DELETE', '/api/subjects/list', { permanent: true });
    assert.equal(await page.failure('GET', '/api/subjects/list'), 'SCHEMA_NOT_FOUND');
    assert.equal(await page.failure('GET', `${path}/versions/x`), 'INVALID_REQUEST');
  });

  it("lists a topic's subjects and its broker-side validation mode", async () => {
    await page.call('PATCH', '/api/configs/topic/orders', { set: { 'confluent.value.schema.validation': 'true' } });
    const subjects = [{ name: 'orders-value', isDeleted: false, latest: { version: 1, id, type: 'AVRO' } }];
    assert.deepEqual(await page.call<TopicSchemas>('GET', '/api/topics/orders/schemas'), {
      hasRegistry: true,
      key: { subjects: [], file: null, validation: 'none' },
      value: { subjects, file: null, validation: 'id' },
    });
  });

  it('uses schema files, and reports an unavailable external registry instead of showing no results', async () => {
    await using gone = await startBroker({ schemaRegistry: true });
    const registry = { url: gone.schemaRegistryUrl! };
    const files = new Map([['bare', { value: { files: [{ name: 'order.avsc', text: orderSchema() }] } }]]);
    await using other = await openConsole({ bootstrapServers: broker.bootstrapServers }, undefined, {
      schemaSources: { registry, files },
    });
    assert.equal((await other.call<SubjectList>('GET', '/api/subjects')).matching, 0);
    await gone.close();
    await send(other, 'bare', [EXACT_ORDER], {});
    assert.equal((await browse(other, 'bare'))[0]?.value?.decoded?.json, EXACT_ORDER);
    const payload = Buffer.from((await browse(other, 'bare'))[0]!.value!.text, 'base64');
    await client.producer().send({ topic: 'bare', value: Buffer.concat([writeSchemaId({ id: 7 }), payload]) });
    const framed = (await browse(other, 'bare'))[1]!.value!.decoded!;
    assert.deepEqual([framed.json, framed.id, framed.subject], [EXACT_ORDER, 7, null]);
    assert.match((await browse(other, 'orders'))[0]!.value!.decoded!.reason!, /cannot reach the registry/);
    assert.match(
      JSON.stringify(await events(other, 'orders', { filter: 'value.orderId == 1' })),
      /REGISTRY_UNREACHABLE/,
    );
  });

  it('times out slow decoding and filtering, and recovers with a new child process', async () => {
    let isLate = true;
    const after: typeof systemClock.after = (ms, ...rest) =>
      systemClock.after(ms === MAX_WORK_MS && isLate ? 0 : ms, ...rest);
    const clock = new Proxy(systemClock, {
      get: (real, name) => (name === 'after' ? after : Reflect.get(real, name)?.bind(real)),
    });
    await using slow = await openConsole({ bootstrapServers: broker.bootstrapServers }, undefined, { clock });
    assert.equal(await slow.failure('GET', '/api/topics/orders/records?filter=true'), 'REQUEST_TIMED_OUT');
    assert.match((await browse(slow, 'orders'))[0]!.value!.decoded!.reason!, /took more than/);
    isLate = false;
    assert.equal((await browse(slow, 'orders'))[0]?.value?.decoded?.json, EXACT_ORDER);
  });

  it('shows, filters and sends an Any whose message is in another subject', async () => {
    for (const [subject, text] of Object.entries({
      'events-value': 'message Event { google.protobuf.Any body = 1; }',
      payments: 'package shop; message Paid { int64 cents = 1; google.protobuf.Any cause = 2; }',
      lookalike: 'package old.shop; message Paid { string cents = 1; }',
      users: 'message User { string name = 1; }',
    })) {
      await register(page, subject, `syntax = "proto3"; import "google/protobuf/any.proto"; ${text}`, {
        type: 'PROTOBUF',
      });
    }
    const values = [
      '{"@type":"t/shop.Paid","cents":9007199254740993,"cause":{"@type":"t/User","name":"Ada"}}',
      '{"@type":"t/google.protobuf.Duration","value":"3s"}',
      '{"typeUrl":"t/Unknown","value":"CAE="}',
      // The registered User lacks a field of these bytes.
      '{"typeUrl":"t/User","value":"EAE="}',
    ].map((body) => `{"body":${body}}`);
    await send(page, 'events', values);
    assert.deepEqual(
      (await browse(page, 'events')).map(({ value }) => value?.decoded?.json),
      values,
    );
    assert.equal((await browse(page, 'events', { filter: 'value.body.cause.name == "Ada"' })).length, 1);
  });
});

it('works without a registry', async () => {
  await using broker = await startBroker({ topics: { orders: 1 } });
  await using page = await openConsole({ bootstrapServers: broker.bootstrapServers });
  assert.equal((await page.call<SubjectList>('GET', '/api/subjects')).hasRegistry, false);
  assert.equal(await page.failure('GET', '/api/subjects/orders-value'), 'NO_REGISTRY');
  const records = [{ base64: 'AAAAAAEC' }, SMALL_ORDER].map((value) => ({ key: null, value }));
  await page.call('POST', '/api/topics/orders/records', { records });
  assert.equal((await browse(page, 'orders'))[0]?.value?.decoded, undefined);
  assert.equal((await browse(page, 'orders', { filter: 'value.price < 20' })).length, 1);
});

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const SECURITY = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.jaas.config': `${MODULE} required username="admin" password="pw" user_admin="pw" user_ann="pw";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
};

it("queries the registry of three secured brokers as the user, with the browser's address", async (context) => {
  const nodes = await InProcessNodes.start({ count: 3, config: SECURITY, schemaRegistry: true });
  context.after(() => nodes.close());
  const all = nodes.running.map(({ services }) => services);
  const bootstrapServers = nodes.address(2);
  const advertised = [
    { listener: 'SASL_PLAINTEXT', protocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: nodes.node(2).port },
  ];
  const status = { broker: { advertised }, services: all[1] } as unknown as BrokerStatus;
  await using admin = await openConsole({ bootstrapServers }, undefined, {
    findAccess: () => brokerAccess(status, { ...systemDependencies, fileSystem: disk }),
    trustedProxies: ['127.0.0.1', '::1'],
  });
  const [office, home] = ['192.0.2.1', '192.0.2.2'].map((address) =>
    consoleAt(admin.url, { headers: { 'x-forwarded-for': address } }),
  ) as [ConsoleClient, ConsoleClient];
  await admin.call('POST', '/api/session', { user: 'admin', password: 'pw' });
  await admin.call('POST', '/api/topics', { name: 'open', partitions: 1, replicationFactor: 3 });
  const acl = {
    principal: 'User:ann',
    permission: 'allow',
    resourceType: 'topic',
    patternType: 'literal',
    resourceName: 'open',
  };
  await admin.call('POST', '/api/acls', { ...acl, operation: 'read', host: '*' });
  await admin.call('POST', '/api/acls', { ...acl, operation: 'write', host: '192.0.2.1' });
  await until(() => all.every(({ quorum }) => quorum.image().security.acls.size === 2), 'all brokers have the ACLs');
  for (const page of [office, home]) await page.call('POST', '/api/session', { user: 'ann', password: 'pw' });

  await assert.rejects(register(home, 'open-value', '"string"'), /403.*REGISTRY_ACCESS_DENIED/);
  await Promise.all([register(office, 'open-value', '"string"'), register(admin, 'secret-value', orderSchema())]);
  const audit = nodes.running
    .flatMap(({ lines }) => lines)
    .filter(({ message, fields }) => message === 'Audit' && JSON.stringify(fields).includes('open-value'));
  assert.deepEqual(audit.map(({ fields }) => `${fields?.['user']} ${fields?.['host']}`).sort(), [
    'User:ann 192.0.2.1',
    'User:ann 192.0.2.2',
  ]);

  await send(admin, 'open', [EXACT_ORDER], { subject: 'secret-value' });
  const names = async (page: ConsoleClient) =>
    (await page.call<SubjectList>('GET', '/api/subjects')).subjects.map(({ name }) => name);
  assert.deepEqual(await names(admin), ['open-value', 'secret-value']);
  assert.deepEqual(await names(home), ['open-value']);
  assert.equal((await browse(admin, 'open'))[0]?.value?.decoded?.subject, 'secret-value');
  const hidden = (await browse(home, 'open'))[0]!.value!.decoded!;
  assert.deepEqual([hidden.json, hidden.subject], [null, null]);

  // A registry that is named by its URL gets no password unless the console is told so.
  const registry = { url: nodes.node(3).schemaRegistryUrl! };
  for (const sharesLogin of [false, true]) {
    await using other = await openConsole({ bootstrapServers }, undefined, {
      schemaSources: { registry, sharesLogin },
    });
    await other.call('POST', '/api/session', { user: 'ann', password: 'pw' });
    if (sharesLogin) assert.deepEqual(await names(other), ['open-value']);
    else await assert.rejects(names(other), /REGISTRY_ACCESS_DENIED/);
    assert.equal(
      await other.failure('DELETE', '/api/subjects/open-value', {}),
      sharesLogin ? 'REGISTRY_ACCESS_DENIED' : 'READ_ONLY',
    );
  }
});
