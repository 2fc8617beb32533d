/** The package that replaces `kafkajs`: its types, and a NestJS application that uses it. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { startTarget } from '../harness/clients/target.ts';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { findNodeClient, requireToolchain } from '../harness/system/toolchain.ts';

const INSTALL_TIMEOUT_MS = 300_000;
const INSTALL_OPTIONS = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
const REPLACEMENT = join(projectRoot, 'dist', 'kafkajs');
const KAFKAJS = join(clientsDirectory, 'node', 'node_modules', 'kafkajs');

/** Type arguments for the generic types. */
const TYPE_ARGUMENTS: Readonly<Record<string, string>> = {
  InstrumentationEvent: '<string>',
  ISerializer: '<string>',
  RemoveInstrumentationEventListener: '<string>',
  SaslAuthenticateArgs: '<string>',
  SaslAuthenticationResponse: '<string>',
  SASLMechanismOptions: "<'plain' | 'aws'>",
  ValueOf: '<{ a: 1; b: 2 }>',
  Without: '<{ a: 1 }, { b: 2 }>',
  XOR: '<{ a: 1 }, { b: 2 }>',
};

/** Sluice's type also declares `partitions`, which the error of KafkaJS has only at runtime. */
const RESULTS_ONLY = new Set(['KafkaJSDeleteTopicRecordsError']);

/** Returns the lines that do not compile. */
function compile(directory: string, lines: readonly string[]): string[] {
  writeFileSync(join(directory, 'types.mts'), lines.join('\n'));
  const options = ['--ignoreConfig', '--noEmit', '--strict', '--skipLibCheck', '--target', 'es2022'];
  const resolution = [
    '--module',
    'nodenext',
    '--typeRoots',
    join(projectRoot, 'node_modules', '@types'),
    '--types',
    'node',
  ];
  const compiler = join(projectRoot, 'node_modules', '.bin', 'tsc');
  const { status, stdout } = spawnSync(compiler, [...options, ...resolution, 'types.mts'], {
    cwd: directory,
    encoding: 'utf8',
  });
  const failed = Array.from(stdout.matchAll(/^types\.mts\((\d+),/gm), ([, line]) => lines[Number(line) - 1]!);
  assert.equal(status === 0, failed.length === 0, stdout);
  return failed;
}

/**
 * A program that compiles if everything in a declaration file is interchangeable with its namesake in a package. A file
 * without `export {}` exports even the declarations that lack the keyword.
 */
function typeComparison(declarationFile: string, entry: string): string[] {
  const declared = readFileSync(declarationFile, 'utf8').matchAll(
    /^(?:export )?(?:declare )?(type|interface|class|enum|const|let|var) (\w+)/gm,
  );
  const lines = [...declared].flatMap(([, kind, name]) => {
    if (/const|let|var/.test(kind!)) return [`type Value${name} = Fits<typeof other.${name}, typeof sluice.${name}>;`];
    const type = `${name}${TYPE_ARGUMENTS[name!] ?? ''}`;
    const parametersOf = (from: string): string => `ConstructorParameters<typeof ${from}.${name}>`;
    return [
      `type Returned${name} = Fits<other.${type}, sluice.${type}>;`,
      ...(RESULTS_ONLY.has(name!) ? [] : [`type Passed${name} = Fits<sluice.${type}, other.${type}>;`]),
      ...(kind === 'class' ? [`type New${name} = Fits<${parametersOf('sluice')}, ${parametersOf('other')}>;`] : []),
    ];
  });
  assert.ok(lines.length > 300, `only ${lines.length} comparisons`);
  return [
    `import type * as other from ${JSON.stringify(declarationFile.replace(/d\.ts$/, 'js'))};`,
    `import * as sluice from ${JSON.stringify(entry)};`,
    'type Fits<Expected, Actual extends Expected> = Actual;',
    ...lines,
  ];
}

describe('the package that replaces kafkajs', { concurrency: 1 }, () => {
  let directory: string;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), 'sluice-kafkajs-'));
    cpSync(REPLACEMENT, join(directory, 'node_modules', 'kafkajs'), { recursive: true });
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  test('exports all kafkajs types, assignable in both directions', async (context) => {
    if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
    const lines = typeComparison(join(KAFKAJS, 'types', 'index.d.ts'), 'kafkajs');
    assert.deepEqual(compile(directory, lines), []);
  });

  test('runs a NestJS application, and has types for NestJS and TypeScript 4.7', async (context) => {
    const app = join(directory, 'app');
    cpSync(join(clientsDirectory, 'nestjs'), app, { recursive: true });
    const npm = (...parameters: string[]) =>
      runSuccessfully('npm', parameters, { workingDirectory: app, timeoutMs: INSTALL_TIMEOUT_MS });
    await npm('pack', '--silent', REPLACEMENT);
    const installed = await npm('install', ...INSTALL_OPTIONS).then(
      () => ({ value: app }),
      (error: Error) => ({ reason: error.message }),
    );
    if (requireToolchain(context, installed) === undefined) return;
    rmSync(join(app, 'node_modules'), { recursive: true });
    await npm('ci', ...INSTALL_OPTIONS);
    const options = ['--noEmit', '--strict', '--target', 'es2020', '--module', 'commonjs', '--types', 'node'];
    await runSuccessfully(join(app, 'node_modules', '.bin', 'tsc'), [...options, 'typed.ts'], {
      workingDirectory: app,
    });
    // The types of NestJS have drifted, so some do not match those of KafkaJS either.
    const copy = join(app, 'node_modules', '@nestjs', 'microservices', 'external', 'kafka.interface.d.ts');
    const drifted = compile(directory, typeComparison(copy, join(KAFKAJS, 'types', 'index.js')));
    const failed = compile(directory, typeComparison(copy, 'kafkajs'));
    assert.ok(!drifted.some((line) => /import|Kafka(Config|Message) /.test(line)), drifted.join('\n'));
    assert.deepEqual(
      failed.filter((line) => !drifted.includes(line)),
      [],
    );
    const broker = await startTarget({
      settings: { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.replication.factor': '1' },
    });
    context.after(() => broker.remove());
    const { stdout } = await runSuccessfully(process.execPath, ['main.js', broker.bootstrap], {
      workingDirectory: app,
    });
    assert.deepEqual(JSON.parse(stdout.toString()), { sums: ['3', '7', '5'], paid: [{ order: 7 }, { order: 8 }] });
  });
});
