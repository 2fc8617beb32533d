/** The tarballs of `npm run packages`, in projects outside the repository. */
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { CLIENT_ENTRIES, FULL_ENTRIES, NATIVE_PACKAGES, packageNames } from '../../../scripts/build/packages.ts';
import { readComponents } from '../../../scripts/build/sbom.ts';
import { npm } from '../../../scripts/release/run-npm.ts';
import { smokeTest } from '../../../scripts/release/smoke-test.ts';
import { Client, string } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { filesIn } from '../../../src/server/system/process/installed-files.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { copyDependencies, unpack, writeTarballs } from '../../harness/system/packages.ts';
import { codePath, projectRoot } from '../../harness/system/paths.ts';
import { runSuccessfully } from '../../harness/system/program.ts';

const MAX_CLIENT_BYTES = 5e6;
const MAX_OWN_BYTES = 13.5e6;
/** With its dependencies. */
const MAX_FULL_BYTES = 23.4e6;
/** The size of a minified bundle of KafkaJS. */
const MAX_PRODUCER_BUNDLE_BYTES = 270e3;
const MAX_LOADED_CLIENT_BYTES = 1.32e6;
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'] as const;

const home = makeTemporaryDirectory('sluice-packages');
const broker = await startBroker({ schemaRegistry: true });
after(async () => {
  await broker.close();
  rmSync(home, { recursive: true, force: true });
});
const tarballs = await writeTarballs(home);

/** Has only the client, without native packages. */
const small = join(home, 'small');
mkdirSync(small);
writeFileSync(join(small, 'package.json'), '{ "private": true }');
await npm(small, 'install', '--offline', '--omit=optional', '--no-audit', '--no-fund', tarballs.client);
const clientBytes = bytesOf(small);
const installedWithClient = readdirSync(join(small, 'node_modules'), { withFileTypes: true });

/** Has all three. */
const large = join(home, 'large');
const manifest = await unpack(tarballs.full, large, 'sluice');
const ownBytes = bytesOf(large);
copyDependencies(large);
const fullBytes = bytesOf(large);
const others = [
  await unpack(tarballs.client, large, 'sluice-client'),
  await unpack(tarballs.kafkajs, large, 'sluice-kafkajs'),
];

function bytesOf(project: string): number {
  const entries = readdirSync(join(project, 'node_modules'), { recursive: true, withFileTypes: true });
  return entries.reduce((sum, each) => sum + (each.isFile() ? statSync(join(each.parentPath, each.name)).size : 0), 0);
}

async function node(project: string, parameters: readonly string[], input = ''): Promise<unknown> {
  const environment = { NODE_PATH: '', NODE_OPTIONS: '', BROKERS: broker.bootstrapServers };
  const { stdout } = await runSuccessfully(process.execPath, parameters, {
    workingDirectory: project,
    input,
    environment,
  });
  return JSON.parse(String(stdout));
}

/** Runs a module that has `require` too, and returns the JSON that it prints. */
function evaluate(project: string, program: string): Promise<unknown> {
  const head = "const require = (await import('node:module')).createRequire(import.meta.url);";
  return node(project, ['--input-type=module'], `${head}\n${program}`);
}

/** Returns a folder that has only the bundle, with `main.mjs` or `main.cjs`. */
async function bundle(project: string, name: string, format: 'esm' | 'cjs', program: string): Promise<string> {
  const input = join(project, `${name}.mjs`);
  writeFileSync(input, program);
  const folder = join(home, `${name}-${format}`);
  const file = join(folder, format === 'esm' ? 'main.mjs' : 'main.cjs');
  await build({
    input,
    platform: 'node',
    logLevel: 'silent',
    output: { file, format, minify: true, codeSplitting: false },
  });
  return folder;
}

test('the packages stay within their size limits, and the client has no dependencies or install scripts', () => {
  assert.ok(clientBytes <= MAX_CLIENT_BYTES, `the client has ${clientBytes} bytes`);
  assert.ok(ownBytes <= MAX_OWN_BYTES, `sluice has ${ownBytes} bytes`);
  assert.ok(fullBytes <= MAX_FULL_BYTES, `sluice and its dependencies have ${fullBytes} bytes`);
  const packages = installedWithClient.filter((each) => each.isDirectory() && !each.name.startsWith('@'));
  assert.deepEqual(
    packages.map(({ name }) => name),
    ['sluice-client'],
  );
  for (const { scripts, dependencies, optionalDependencies } of others) {
    assert.deepEqual(
      [scripts, dependencies, Object.keys(optionalDependencies)],
      [undefined, undefined, NATIVE_PACKAGES],
    );
  }
});

test('the installed manual has no dead links', () => {
  const folder = join(large, 'node_modules', 'sluice');
  const links = globSync(['*.md', 'docs/**/*.md'], { cwd: folder }).flatMap((page) => {
    const prose = readFileSync(join(folder, page), 'utf8').replaceAll(/^```[\s\S]*?^```/gm, '');
    return Array.from(prose.matchAll(/\]\(([^)\s#:]+)[#)]/g), ([, target]) => join(page, '..', target!));
  });
  assert.ok(links.length > 100);
  assert.deepEqual(
    links.filter((path) => !existsSync(join(folder, path))),
    [],
  );
});

test('the SBOM of each package and its NOTICE list the bundled packages with their installed versions', () => {
  const installed = (name) => JSON.parse(readFileSync(join(projectRoot, 'node_modules', name, 'package.json'), 'utf8'));
  const [full, client] = ['sluice/dist/bundle', 'sluice-client', 'sluice-kafkajs'].map((path) => {
    const root = join(large, 'node_modules', path.split('/')[0]);
    const components = readComponents(join(large, 'node_modules', path));
    const notice = readFileSync(join(root, 'NOTICE'), 'utf8');
    for (const { name, version, purl } of components) {
      assert.equal(version, installed(name).version, name);
      assert.equal(purl, `pkg:npm/${name.replace('@', '%40')}@${version}`);
      assert.ok(notice.includes(`\n${name} ${version} (${installed(name).license})\n`), `NOTICE lacks ${name}`);
    }
    // The bundler names each chunk of third-party code after its package.
    const chunks = filesIn(root).flatMap(
      (file) => /\/library-(.+)-(?=[\w-]*[A-Z\d])[\w-]{8}\.js$/.exec(file)?.[1] ?? [],
    );
    const names = components.map(({ name }) => name);
    assert.deepEqual(
      chunks.filter((chunk) => !names.some((name) => basename(name) === chunk)),
      [],
      path,
    );
    return names;
  });
  // These are in the console, in the bundler's helpers, or in the chunk of another package.
  for (const name of ['preact', '@preact/signals-core', 'uplot', 'rolldown', 'path-key'])
    assert.ok(full.includes(name), name);
  assert.deepEqual(
    [full, client].map((names) => names.includes('node-forge')),
    [true, false],
  );
  assert.ok(client.includes('protobufjs'));
});

test('the command, the console and the libraries work', () => smokeTest(large, manifest.version, packageNames()));

test('each entry point has the same exports as its source, with both import and require', async () => {
  for (const [name, entries] of [
    ['sluice', FULL_ENTRIES],
    ['sluice-client', CLIENT_ENTRIES],
  ] as const) {
    for (const [entry, source] of Object.entries(entries)) {
      const specifier = entry === 'index' ? name : `${name}/${entry}`;
      const expected = Object.keys(await import(pathToFileURL(codePath(`src/${source}.ts`)).href));
      const program = `const all = [await import('${specifier}'), require('${specifier}')];
        console.log(JSON.stringify(all.map((each) => Object.keys(each).sort())));`;
      assert.deepEqual(await evaluate(large, program), [expected, expected], specifier);
    }
  }
});

test('importing the client from the full package does not load the broker code', async () => {
  const program = `require('sluice'), require('sluice/kafkajs');
    console.log(Object.keys(require.cache).reduce((sum, path) => sum + require('node:fs').statSync(path).size, 0));`;
  const bytes = Number(await evaluate(large, program));
  assert.ok(bytes > 0 && bytes <= MAX_LOADED_CLIENT_BYTES, `the client loads ${bytes} bytes`);
});

test('without native packages, the client supports every codec and reads natively compressed records', async () => {
  const value = JSON.stringify(Array.from({ length: 5000 }, (_, id) => ({ id, price: (id * id) % 977 })));
  await using client = new Client({ brokers: broker.bootstrapServers });
  for (const compression of CODECS) await client.producer({ compression }).send({ topic: compression, value });
  const program = `const { Client } = require('sluice-client');
    const client = new Client({ brokers: process.env.BROKERS });
    for (const topic of ${JSON.stringify(CODECS)}) {
      const consumer = client.consumer({ offsetReset: 'earliest', until: 'end' });
      consumer.assign([{ topic, partition: 0 }]);
      const values = [];
      for await (const { value } of consumer) values.push(value);
      await client.producer({ compression: topic }).send({ topic, value: values[0] });
    }
    await client.close();
    console.log(JSON.stringify(Object.keys(require.cache).filter((path) => !path.includes('sluice-client'))));`;
  assert.deepEqual(await evaluate(small, program), []);
  for (const topic of CODECS) {
    await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value: string });
    consumer.assign([{ topic, partition: 0 }]);
    const stored: unknown[] = [];
    for await (const batch of consumer.batches()) stored.push([batch.compression, [...batch][0]!.value === value]);
    assert.deepEqual(stored, [
      [topic, true],
      [topic, true],
    ]);
  }
});

test('a producer-only bundle is no larger than its KafkaJS equivalent, and flushes its buffer on close', async () => {
  const folder = await bundle(
    small,
    'producer',
    'esm',
    `import { Client, json } from 'sluice-client/producer';
    const client = new Client({ brokers: process.env.BROKERS });
    const sent = client.producer({ value: json(), compression: 'zstd' }).send({ topic: 'small', value: { id: 1 } });
    await client.close();
    console.log(Number((await sent).offset));`,
  );
  const { size } = statSync(join(folder, 'main.mjs'));
  assert.ok(size <= MAX_PRODUCER_BUNDLE_BYTES, `the bundle has ${size} bytes`);
  assert.equal(await node(folder, ['main.mjs']), 0);
});

for (const format of ['esm', 'cjs'] as const) {
  test(`a relocated bundle (${format}) contains everything that zod and Protobuf need`, async () => {
    cpSync(join(projectRoot, 'node_modules', 'zod'), join(small, 'node_modules', 'zod'), { recursive: true });
    const id = '0f8fad5b-d9cb-469f-a165-70867728950e';
    const folder = await bundle(
      small,
      'schemas',
      format,
      `import { Client, jsonSchema, protobuf } from 'sluice-client';
      import { z } from 'zod';
      async function main() {
        const client = new Client({ brokers: process.env.BROKERS });
        const key = jsonSchema({ schema: z.object({ id: z.uuid() }) });
        const value = protobuf({ schema: 'syntax = "proto3"; import "google/protobuf/type.proto"; message A { int64 n = 1; }' });
        const topic = 'moved-${format}';
        await client.producer({ key, value }).send({ topic, key: { id: '${id}' }, value: { n: 2n ** 62n + 1n } });
        const consumer = client.consumer({ groupId: topic, topics: [topic], until: 'end', key, value });
        for await (const record of consumer) console.log(JSON.stringify([record.key.id, String(record.value.n)]));
        await client.close();
      }
      main();`,
    );
    assert.deepEqual(await node(folder, filesIn(folder)), [id, String(2n ** 62n + 1n)]);
  });

  test(`a relocated bundle (${format}) of sluice starts a broker`, async () => {
    const folder = await bundle(
      large,
      'broker',
      format,
      `import { Client, startBroker } from 'sluice';
      startBroker().then(async (broker) => {
        const client = new Client({ brokers: broker.bootstrapServers });
        console.log(Number((await client.producer().send({ topic: 'orders', value: 'lamp' })).offset));
        await client.close();
        await broker.close();
      });`,
    );
    assert.equal(await node(folder, filesIn(folder)), 0);
  });
}

test('errors and serializers are interchangeable across packages and module formats', async () => {
  const program = `import assert from 'node:assert/strict';
    const load = async (...names) => (await Promise.all(names.map(async (name) => [await import(name), require(name)]))).flat();
    const copies = await load('sluice', 'sluice-client');
    const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] };
    let pairs = 0;
    for (const one of copies) {
      const client = new one.Client({ brokers: process.env.BROKERS });
      for (const other of copies) {
        const topic = 'pair-' + pairs++;
        const serdes = { key: other.json(), value: other.avro({ schema }) };
        const producer = client.producer(serdes);
        await producer.send({ topic, key: [1], value: { id: 2 } });
        const error = await producer.send({ topic, value: { id: 'x' } }).catch((thrown) => thrown);
        assert.equal(error.code, 'SERIALIZATION_FAILED');
        assert.ok(error instanceof one.SluiceError && error instanceof other.SluiceError);
        assert.ok(!(error instanceof other.PartitionError) && !(error instanceof class extends other.SluiceError {}));
        assert.ok(new one.PartitionError(error, { topic, partition: 0 }, { offset: 0 }) instanceof other.PartitionError);
        assert.ok(![new Error(), null, 'text'].some((value) => value instanceof other.SluiceError));
        const consumer = client.consumer({ offsetReset: 'earliest', until: 'end', ...serdes });
        consumer.assign([{ topic, partition: 0 }]);
        const read = [];
        for await (const { key, value } of consumer) read.push([key, value.id]);
        assert.deepEqual(read, [[[1], 2]]);
      }
      await client.close();
    }
    const kafkajs = await load('sluice/kafkajs', 'sluice-client/kafkajs', 'sluice-kafkajs');
    for (const one of kafkajs) {
      for (const other of kafkajs) {
        const error = new one.KafkaJSNonRetriableError('no');
        assert.ok(error instanceof other.KafkaJSError && error instanceof other.KafkaJSNonRetriableError);
        assert.ok(!(error instanceof other.KafkaJSProtocolError));
      }
    }
    console.log(pairs);`;
  assert.equal(await evaluate(large, program), 16);
});

test('in an ES module, a transaction accepts a consumer created by a test cluster', async () => {
  const program = `import { Client } from 'sluice';
    import { startCluster } from 'sluice/testing';
    const cluster = await startCluster({ topics: ['orders', 'invoices'] });
    await cluster.produce('orders', [{ value: 'lamp' }]);
    const client = new Client({ brokers: cluster.bootstrapServers });
    const options = { isolation: 'read_committed', autoCommit: false, offsetReset: 'earliest', until: 'end' };
    const orders = cluster.client().consumer({ groupId: 'billing', topics: ['orders'], ...options });
    await client.producer({ transactionalId: 'billing' }).process(orders, (batch, transaction) => {
      for (const { value } of batch) transaction.write({ topic: 'invoices', value });
    });
    await cluster.waitForGroup('billing');
    console.log(JSON.stringify((await cluster.waitForRecords('invoices')).map(({ value }) => value)));
    await client.close();
    await cluster.close();`;
  assert.deepEqual(await evaluate(large, program), ['lamp']);
});

test('a scope applies to all three package names, and the kafkajs replacement has its own version', async (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, GITHUB_SERVER_URL: 'https://git.example.com', GITHUB_REPOSITORY: 'Acme/sluice' };
  const scoped = await writeTarballs(home, '--scope', '@acme');
  const manifests = await Promise.all(
    Object.entries(scoped).map(([key, path]) => unpack(path, join(home, 'scoped'), key)),
  );
  assert.deepEqual(
    manifests.map(({ name }) => name),
    ['@acme/sluice', '@acme/sluice-client', '@acme/sluice-kafkajs'],
  );
  for (const { repository } of manifests) assert.equal(repository.url, 'git+https://git.example.com/Acme/sluice.git');
  assert.match(manifests[2].version, /^2\.2\.\d{4,}$/);
  const read = (path: string): string => readFileSync(join(home, 'scoped', 'node_modules', path), 'utf8');
  assert.match(read('client/README.md'), /from '@acme\/sluice-client'.*`@acme\/sluice-client\/producer`/s);
  for (const page of ['full/README.md', 'full/docs/guides/testing.md']) {
    assert.match(read(page), /from '@acme\/sluice\/testing'/);
    assert.doesNotMatch(read(page), /from 'sluice/);
  }
  assert.match(read('full/README.md'), /^npm install -g @acme\/sluice /m);
  assert.match(read('client/README.md'), /^npm install @acme\/sluice-client$/m);
  assert.match(read('kafkajs/README.md'), /"kafkajs": "npm:@acme\/sluice-kafkajs@\^2\.2\.4"/);
  for (const page of ['README.md', 'docs/guides/clients.md', 'docs/guides/kafkajs.md', 'docs/guides/queues.md'])
    assert.doesNotMatch(
      read(`full/${page}`),
      /not published yet|(package|from|instead of) `sluice`|`sluice-\w+`/,
      page,
    );
  assert.throws(() => packageNames('a/b'), /"a\/b" is no scope/);
});
