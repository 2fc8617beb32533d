/** `sluice schemas`, and schemas in `sluice produce` and `sluice consume`. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { readContents } from '../../../src/client/schemas/registry-contents.ts';
import type { SchemaReference } from '../../../src/client/schemas/registry-types.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import type { ConsumeOptions } from '../../../src/tools/cli/commands/consume/consume-options.ts';
import { decodedOutput } from '../../../src/tools/cli/commands/consume/consume-records.ts';
import { startRegistryProxy } from '../../harness/protocol/registry-proxy.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const cwd = makeTemporaryDirectory('sluice-schemas');
const broker = await startTestBroker({ schemaRegistry: true, config: { 'group.initial.rebalance.delay.ms': '0' } });
after(() => broker.close().finally(() => rmSync(cwd, { recursive: true })));
const sluice = new SluiceCommand({ brokers: `127.0.0.1:${broker.port}`, cwd });

const order = (...fields: object[]): string =>
  JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }, ...fields] });
const FILES = {
  'v1.avsc': order(),
  'v2.json': order({ name: 'note', type: 'string', default: '' }),
  'strict.avsc': order({ name: 'count', type: 'int' }),
  'commented.json': `\ufeff// An order\r\n${order()}`,
  'key.avsc': '"string"',
  'broken.avsc': '{"type":',
  'protos/money.proto': 'syntax = "proto3";\nmessage Money { int64 cents = 1; }\n',
  'protos/bill.proto': 'syntax = "proto3";\nimport "money.proto";\nmessage Bill { Money total = 1; }\n',
  'user.json': '{"type":"object","properties":{"name":{"type":"string"}},"required":["name"]}',
};
for (const [name, text] of Object.entries(FILES)) {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

const words = (line: string): string[] => line.split(' ');
const output = (line: string, input?: string) => sluice.output(words(line), { input });
const schemas = <T = Record<string, unknown>[]>(line: string) =>
  sluice.json<T>(`schemas ${words(line)[0]}`, words(`schemas ${line}`));

async function fails(line: string, code: number, message: RegExp, input?: string): Promise<void> {
  const result = await sluice.run(words(line), { input });
  assert.match(result.stdout + result.stderr, message);
  assert.equal(result.code, code, result.stderr);
}

test('schemas are registered, checked, compared, configured and deleted', async () => {
  assert.equal((await schemas<{ firstVersion: boolean }>('check a-value v1.avsc')).firstVersion, true);
  await fails('schemas check a-value broken.avsc', 1, /broken.avsc: .*line 1/);
  const [first] = await schemas('register a-value v1.avsc');
  assert.deepEqual(await schemas('register a-value v1.avsc'), [first]);
  await fails('schemas check a-value strict.avsc', 1, /is not compatible.*count.*default/s);
  await fails('schemas register a-value strict.avsc', 1, /count/);
  assert.match(await output('schemas check a-value v2.json --against 1'), /is compatible/);
  assert.match(await output('schemas diff a-value --schema-file v2.json'), /^\+ +"name": "note"/m);
  await schemas('register a-value v2.json');
  const { lines } = await schemas<{ lines: { change: string }[] }>('diff a-value');
  assert.deepEqual(new Set(lines.map(({ change }) => change)), new Set(['same', 'added']));
  assert.deepEqual(JSON.parse(await output('schemas get a-value 1')), JSON.parse(FILES['v1.avsc']));
  for (const id of [first!['id'], first!['guid']])
    assert.equal((await schemas<{ schema: string }>(`get --id ${id}`)).schema, order());
  assert.match(await output('__complete schemas get a-'), /^a-value\t/);

  const config = { subject: 'a-value', compatibility: 'NONE', normalize: false, inherited: false };
  assert.deepEqual(await schemas('config a-value --compatibility none'), [config]);
  assert.deepEqual(await schemas('config a-value --reset'), [
    { ...config, compatibility: 'BACKWARD', inherited: true },
  ]);
  assert.equal((await schemas('mode a-value --set readonly'))[0]!['mode'], 'READONLY');
  await fails('schemas delete a-value', 1, /read-only/);
  writeFileSync(join(cwd, 'next.avsc'), order({ name: 'tag', type: 'string', default: '' }));
  for (const change of ['delete a-value', 'config a-value --compatibility none', 'register a-value next.avsc']) {
    const { code, stdout, stderr } = await sluice.run(`schemas ${change} --dry-run`.split(' '));
    assert.equal(code, 1, change);
    assert.match(stdout + stderr, /would refuse .*a-value is in read-only mode/);
  }
  // Neither of these is rejected in read-only mode.
  for (const change of ['register a-value v1.avsc', 'mode a-value --reset'])
    await output(`schemas ${change} --dry-run`);
  assert.deepEqual(await schemas('mode a-value --reset'), [{ subject: 'a-value', mode: 'READWRITE', inherited: true }]);
  assert.deepEqual(await schemas('delete a-value latest --permanent'), [
    { subject: 'a-value', version: 2, permanent: true },
  ]);
  await schemas('delete a-value');
  assert.deepEqual(await schemas('list --prefix a-'), []);
  for (const line of ['list --prefix a-', 'versions a-value'])
    assert.deepEqual(await schemas(`${line} --deleted`), [{ ...first, deleted: true }]);
  await fails('schemas get a-value', 1, /not found/);
  await fails('schemas get a-value one', 2, /specify a positive integer/);
  await fails('schemas register a-value missing.avsc', 2, /missing.avsc/);
  await schemas('register :.eu:a-value v1.avsc');
  assert.deepEqual(
    (await schemas('list --context eu')).map((row) => row['subject']),
    [':.eu:a-value'],
  );
});

test('generated types compile for all formats, and match the serializers', async () => {
  await schemas('register t-avro v2.json');
  await schemas('register money protos/money.proto');
  await schemas('register t-proto protos/bill.proto --reference money.proto=money');
  await schemas('register t-json user.json');
  for (const name of ['avro', 'proto', 'json'])
    writeFileSync(join(cwd, `${name}.ts`), await output(`schemas types t-${name} --name Top`));
  assert.match((await schemas<{ types: string }>('types --schema-file protos/bill.proto')).types, /Money/);
  assert.match(await output('schemas types --schema-file commented.json'), /id: bigint/);
  const program = `
    export const order: import('./avro.ts').Top = { id: 1n, note: '' };
    export const cents = (bill: import('./proto.ts').Top): bigint | undefined => bill.total?.cents;
    // @ts-expect-error
    export const user: import('./json.ts').Top = { name: 1 };`;
  writeFileSync(join(cwd, 'program.ts'), program);
  const compilerOptions = {
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    target: 'es2023',
    lib: ['es2023'],
    types: [],
  };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  execFileSync(process.execPath, [join(projectRoot, 'node_modules/typescript/bin/tsc'), '-p', cwd], {
    stdio: 'inherit',
  });
});

test('common mistakes get an appropriate remedy', async () => {
  await schemas('register slips-value v1.avsc');
  await fails('produce slips --schema v1.avsc', 1, /try: .*sluice schemas register/, '{"id":1}\n');
  await fails('produce slips --schema latest', 1, /try: .*--whole.*its own line/, '{\r\n  "id": 1\r\n}\r\n');
  await fails('produce slips --schema latest', 1, /nothing was sent\)\n$/, '{"id":"x"}\n');
  await fails(`schemas import --from ${broker.schemaRegistryUrl}/subjects`, 1, /\/subjects does not support.*path/s);
});

test('a byte-order mark does not reach the registry', async () => {
  const registry = new RegistryClient({ url: broker.schemaRegistryUrl! });
  await registry.register('marked', { schemaType: 'AVRO', schema: `\ufeff${order()}`, references: [] });
  assert.equal((await registry.version('marked', 1)).schema, order());
});

const ORDER = '{"id":9007199254740993}';

test('produce encodes JSON, and consume decodes it only on request', async () => {
  await schemas('register orders-value v1.avsc');
  await schemas('register orders-key key.avsc');
  await output('produce orders --schema latest --key-schema 1 -K |', `a|${ORDER}\n\n`);
  await output('produce orders --schema orders-value:1 --framing header', '{"id":2}\n');
  const all = '-o start -e';
  assert.equal(await output(`consume orders ${all} --decode -f key-value`), `"a"\t${ORDER}\n\t{"id":2}\n`);
  assert.equal(await output(`consume orders ${all} --filter value.id==2 -f %o:%v{hex}`), '1:04');
  assert.equal(await output(`consume orders ${all} --decode --filter value.id==9007199254740992`), '');
  for (const search of ['--search "id":2', '--search id==2', '--filter id==2']) {
    assert.equal(await output(`consume orders ${all} ${search} -f %o:%v{hex}`), '1:04');
  }
  assert.equal(await output(`consume orders ${all} --grep id.:2 -f %o:%v{hex}`), '1:04');
  assert.equal(await output(`consume orders ${all} --grep-value id.:2 --invert-match -f %o`), '0');
  assert.equal(await output(`consume orders ${all} --grep id.:2 --no-decode`), '');

  const stored = await output(`consume orders ${all} --json`);
  await sluice.json('consume', words(`consume orders ${all}`));
  await output('produce bytes-copy --format json', stored);
  assert.equal((await output(`consume bytes-copy ${all} --json`)).replaceAll('bytes-copy', 'orders'), stored);
  await sluice.json('consume --decode', words(`consume orders ${all} --decode`));
  const decoded = await output(`consume orders ${all} --json --decode`);
  await output('produce json-copy --format json --schema orders-value --key-schema orders-key', decoded);
  assert.equal(await output(`consume json-copy ${all} --decode -f key-value`), `"a"\t${ORDER}\n\t{"id":2}\n`);

  writeFileSync(join(cwd, 'half.jsonl'), '{"id":1}\n{"id":"x"}\n');
  await fails('produce orders half.jsonl --schema latest', 1, /half.jsonl:2: the value: .*id.*nothing was sent/);
  await fails('produce orders --schema latest', 1, /line 1: the value: not JSON/, 'id=1\n');
  await fails('produce orders --framing header', 2, /needs --schema/);
  await output('produce orders --format json', '{"value":{"base64":"AAAJCQkC"}}\n');
  await fails(
    'consume orders -o 2 -e --decode -f %v{hex}',
    0,
    /^000009090902cannot decode the value of orders-0 at offset 2: schema 592137/,
  );
});

test('a terminal gets decoded records unless the options ask for bytes', () => {
  const plain = {
    format: 'value',
    output: '-',
    unpack: [],
    schemaFile: [],
    keySchemaFile: [],
  } as unknown as ConsumeOptions;
  assert.deepEqual([decodedOutput(plain, true), decodedOutput(plain, false)], ['offered', 'off']);
  for (const bytes of [
    { json: true },
    { format: 'json' },
    { format: '%v{hex}' },
    { output: 'file' },
    { decode: false },
  ]) {
    assert.equal(decodedOutput({ ...plain, ...bytes }, true), 'off');
  }
});

test('schema files encode bare payloads, and decode them with or without a schema id', async () => {
  await output('produce bills --schema-file protos/bill.proto', '{"total":{"cents":"5"}}\n');
  assert.equal(await output('consume bills -o start -e -f %v{hex}'), '0a020805');
  assert.match(
    await output('consume bills -o start -e --schema-file protos/bill.proto'),
    /^\{"total":\{"cents":"?5"?\}\}\n$/,
  );
  await schemas('register both-value v1.avsc');
  for (const schema of ['--schema latest', '--schema-file v1.avsc']) await output(`produce both ${schema}`, ORDER);
  assert.equal(await output('consume both -o start -e --schema-file v1.avsc'), `${ORDER}\n${ORDER}\n`);
});

test('consume fails instead of printing bytes or committing if the registry denies access or is unavailable', async () => {
  await schemas('register away-value v1.avsc');
  await output('produce away --schema latest', ORDER);
  const proxy = await startRegistryProxy(broker.schemaRegistryUrl!);
  proxy.intercept = () => 401;
  const consume = `consume away -o start -e --registry ${proxy.url}`;
  await fails(consume, 1, /denied access/).finally(() => proxy[Symbol.asyncDispose]());
  await fails(`${consume} -g away`, 3, /cannot reach the registry/);
  assert.equal(await output('consume away -o start -e -g away --decode'), `${ORDER}\n`);
  assert.match(await output('consume __consumer_offsets -o start -e --decode -f %k'), /"away"/);
});

test('an import preserves IDs, versions and settings, resumes after a failure, and rejects conflicts', async () => {
  await using from = await startTestBroker({ schemaRegistry: true });
  await using to = await startTestBroker({ schemaRegistry: true });
  const [source, target] = [from, to].map((each) => new RegistryClient({ url: each.schemaRegistryUrl! })) as [
    RegistryClient,
    RegistryClient,
  ];
  const add = (subject: string, schema: string, references: SchemaReference[] = []) =>
    source.register(subject, { schemaType: 'AVRO', schema, references });
  await add('gone', '"int"');
  await source.deleteSubject('gone');
  for (const subject of ['z/order', ':.eu:order'])
    for (const file of ['v1.avsc', 'v2.json'] as const) await add(subject, FILES[file]);
  await add('a', '{"type":"array","items":"Order"}', [{ name: 'Order', subject: 'z/order', version: 2 }]);
  await source.deleteVersion('z/order', 1);
  await source.setConfig('a', { compatibilityLevel: 'NONE' });
  await source.setConfig(undefined, { compatibilityLevel: 'FULL' });
  await source.setMode('z/order', 'READONLY');

  await using proxy = await startRegistryProxy(to.schemaRegistryUrl!);
  const line = `import --from ${from.schemaRegistryUrl} --registry ${proxy.url}`;
  const counts = { imported: 6, present: 0, deleted: 2, configs: 2, modes: 1, executed: false };
  assert.deepEqual(await schemas(`${line} --dry-run`), counts);
  assert.match((await sluice.run(words(`schemas ${line} --dry-run`))).stderr, /shows \d+ subjects to this user/);
  const posts = (): number => proxy.requests.filter((each) => each.startsWith('POST')).length;
  proxy.intercept = ({ method }) => (method === 'POST' && posts() === 2 ? 403 : undefined);
  await fails(`schemas ${line}`, 1, /run the import again/);
  assert.equal(await target.mode(), 'READWRITE');
  proxy.intercept = () => (posts() >= 5 ? 403 : undefined);
  await fails(`schemas ${line}`, 1, /run the import again/);
  assert.equal(await target.mode(), 'IMPORT', 'as after a kill');
  proxy.intercept = undefined;
  assert.deepEqual(await schemas(line), { ...counts, imported: 3, present: 3, executed: true });
  assert.deepEqual(await readContents(target), await readContents(source));
  assert.deepEqual(await schemas(line), { imported: 0, present: 6, deleted: 0, configs: 0, modes: 0, executed: true });

  await target.register('mine', { schemaType: 'AVRO', schema: '"long"', references: [] });
  await add('theirs', '"float"');
  proxy.requests.length = 0;
  await fails(
    `schemas ${line}`,
    1,
    /theirs version 1 \(id 5\): the target already uses this id for a different schema, mine/,
  );
  assert.deepEqual(
    proxy.requests.filter((each) => !each.startsWith('GET')),
    [],
  );
});
