/** Unit tests that mock `kafkajs` pass with KafkaJS and with its replacement. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { clientsDirectory } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { REPLACEMENT } from './kafkajs-installers.ts';

const tool = (folder: string, path: string): string => join(clientsDirectory, folder, 'node_modules', path);
const JEST_OPTIONS = ['--runInBand', '--no-watchman', '--transform={}', '--cacheDirectory=cache'];
const RUNNERS = {
  'Jest 29': [tool('dev-tools', 'jest/bin/jest.js'), ...JEST_OPTIONS],
  'Jest 30': [tool('formats', 'jest/bin/jest.js'), ...JEST_OPTIONS],
  Vitest: [tool('formats', 'vitest/vitest.mjs'), 'run', '--globals', '--no-color'],
};
/** The source of each package, and its directory. pnpm links the alias to a directory with the package's own name. */
const PACKAGES = {
  KafkaJS: [tool('node', 'kafkajs'), 'kafkajs'],
  'the replacement': [REPLACEMENT, 'kafkajs'],
  'the replacement in the layout of pnpm': [REPLACEMENT, '.pnpm/node_modules/sluice-kafkajs'],
} as const;

/** `factory` is the second argument of `mock`. `actual()` returns the real package. */
const MOCKS: Readonly<Record<string, { readonly factory?: string; readonly body: string }>> = {
  automatic: {
    factory: 'undefined',
    body: `
      Kafka.prototype.producer.mockReturnValue('a producer');
      const kafka = new Kafka({ brokers: [] });
      expect([kafka.producer(), kafka.consumer(), kafka.admin()]).toEqual(['a producer', undefined, undefined]);
      expect(Kafka).toHaveBeenCalledTimes(1);
      expect(logLevel.ERROR).toBe(1);
      Kafka.mockImplementation(function () { return { admin: () => 'an admin' }; });
      expect(new Kafka({}).admin()).toBe('an admin');
      expect(new (await actual()).Kafka({ brokers: [] }).admin().listTopics).toBeInstanceOf(Function);`,
  },
  factory: {
    factory: `() => ({ Kafka: RUNNER.fn(function () { return { producer: () => 'a producer' }; }), logLevel: {} })`,
    body: `
      expect(new Kafka({}).producer()).toBe('a producer');
      expect(new (await actual()).Kafka({ brokers: [] }).admin().listTopics).toBeInstanceOf(Function);
      expect(new (await load('kafkajs/src/errors.js')).KafkaJSError('failed').retriable).toBe(true);`,
  },
  partial: {
    factory: '(ASYNC () => ({ ...(AWAIT actual()), Kafka: RUNNER.fn(function () { return {}; }) }))',
    body: `
      expect([new Kafka({}), logLevel.ERROR]).toEqual([{}, 1]);
      expect(new (await actual()).Kafka({ brokers: [] }).admin().listTopics).toBeInstanceOf(Function);`,
  },
  spy: {
    body: `
      for (const method of ['producer', 'consumer', 'admin']) {
        RUNNER.spyOn(Kafka.prototype, method).mockReturnValue(method);
        expect(new Kafka({ brokers: [] })[method]()).toBe(method);
      }
      // The default import, as TypeScript and Babel compile it.
      const required = require('kafkajs');
      const spy = RUNNER.spyOn(required.__esModule ? required.default : required, 'Kafka');
      expect(required.Kafka).toBe(spy);
      spy.mockRestore();
      const namedSpy = RUNNER.spyOn(required, 'Kafka');
      expect((required.default ?? required).Kafka).toBe(namedSpy);
      // The exports have no cycle.
      expect(required.default?.default).toBeUndefined();
      expect(JSON.parse(JSON.stringify(required)).logLevel.ERROR).toBe(1);`,
  },
};

function testFile(runner: 'jest' | 'vi', { factory, body }: (typeof MOCKS)[string]): string {
  const isJest = runner === 'jest';
  return `
    ${factory === undefined ? '' : `RUNNER.mock('kafkajs', ${factory});`}
    ${isJest ? "const { Kafka, logLevel } = require('kafkajs');" : "import { Kafka, logLevel } from 'kafkajs';"}
    function actual() { return RUNNER.${isJest ? 'requireActual' : 'importActual'}('kafkajs'); }
    const load = (id) => ${isJest ? 'require' : 'import'}(id);
    test('passes', async () => { ${body} });`
    .replaceAll('RUNNER', runner)
    .replaceAll(/ASYNC|AWAIT/g, (keyword) => (isJest ? '' : keyword.toLowerCase()));
}

for (const [runner, command] of Object.entries(RUNNERS)) {
  for (const [name, [source, directory]] of Object.entries(PACKAGES)) {
    test(`${runner} mocks ${name} automatically, with a factory, partially and with spies`, async (context) => {
      const missing = [command[0]!, source].find((path) => !existsSync(path));
      if (!requireToolchain(context, missing ? { reason: `${missing} is missing` } : { value: true })) return;
      const project = makeTemporaryDirectory('sluice-mocks');
      context.after(() => rmSync(project, { recursive: true }));
      const installed = join(project, 'node_modules', directory);
      cpSync(source, installed, { recursive: true });
      if (directory !== 'kafkajs') symlinkSync(installed, join(project, 'node_modules', 'kafkajs'), 'dir');
      writeFileSync(join(project, 'package.json'), '{}');
      for (const [kind, mock] of Object.entries(MOCKS)) {
        writeFileSync(join(project, `${kind}.test.js`), testFile(runner === 'Vitest' ? 'vi' : 'jest', mock));
      }
      const options = { workingDirectory: project, environment: { FORCE_COLOR: '0' } };
      const { stdout, stderr } = await runSuccessfully(process.execPath, command, options);
      assert.match(`${stdout}${stderr}`, /Tests:? +4 passed/);
    });
  }
}
