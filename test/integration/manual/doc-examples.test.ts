/**
 * The JavaScript and TypeScript in README.md and docs/. A block of `js` or `ts` is a whole program: it runs in a
 * project that has installed the package, against a new broker. A block of `js fragment` or `ts fragment` is only
 * type-checked, with the names in doc-examples/names.d.ts. Blocks for Vitest and Jest are run by
 * ../../compat/test-runners.test.ts, and programs that the page starts with `$ node NAME` by doc-terminals.test.ts. The
 * examples of doc comments count as fragments. The services that need PostgreSQL are run by
 * ../../compat/documented-service.test.ts and ../../compat/database-offsets.test.ts, and `js service` by
 * ../../compat/exactly-once-handler.test.ts, chunked-loop.test.ts, lookup-table.test.ts and dead-letter-guide.test.ts.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { allPages, commentExamples, findBlocks } from '../../harness/manual/blocks.ts';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';

const SCRIPT_MARK = /^(js|javascript|mjs|cjs|ts|typescript)\b(?! vitest| jest| postgres| service)/;
/** Its blocks are the types of the output of commands. */
const TYPES_PAGE = 'reference/cli.md';
/** A comment after `console.log` that begins like this shows the output. */
const SHOWN_OUTPUT = /console\.log\(.*\/\/ ([\d{['].*)$/gm;
const MAX_PROGRAM_MS = 60_000;

const terminals = findBlocks(allPages(), /^console( cluster)?$/);

/** A named type is global, so that the other blocks can use it. */
function typeSource(code: string): string {
  return code.startsWith('type ') ? `export {}; declare global { ${code} }` : `export type Output = ${code}`;
}

/** Such a program may need what the earlier commands of its page have written. */
function runsInTerminal(code: string, page: string): boolean {
  const name = /^\/\/ ([\w.-]+\.m?js)\n/.exec(code)?.[1];
  const command = new RegExp(`^\\$ node (--\\S+ )*${name}$`, 'm');
  return name !== undefined && terminals.some((each) => each.page === page && command.test(each.code));
}

const examples = [...findBlocks(allPages(), SCRIPT_MARK), ...commentExamples()]
  .filter(({ code, page }) => !runsInTerminal(code, page))
  .map(({ page, line, mark, code }) => {
    const place = `${join('docs', page)}:${line}`;
    assert.match(mark, /^[jt]s(?: fragment)?$/, place);
    const [language] = mark.split(' ');
    const isProgram = mark === language && page !== TYPES_PAGE;
    const name = `${isProgram && language === 'js' ? 'run' : 'source'}/${place.replace(/\W/g, '-')}.m${language}`;
    return { place, isProgram, name, code: page === TYPES_PAGE ? typeSource(code) : code };
  });
assert.ok(
  examples.some(({ isProgram, code }) => isProgram && code.match(SHOWN_OUTPUT)),
  'no program shows its output',
);

const project = makeTemporaryDirectory('sluice-docs');
let compilerMessages = '';

const node = (...parameters: string[]) =>
  promisify(execFile)(process.execPath, parameters, {
    cwd: project,
    timeout: MAX_PROGRAM_MS,
    // With this variable, an example that is a test would report to this runner.
    env: { ...process.env, NODE_TEST_CONTEXT: undefined, FORCE_COLOR: undefined },
  });

before(async () => {
  for (const folder of ['node_modules', 'source', 'run']) mkdirSync(join(project, folder));
  // The package around the build, whose declarations the compiler reads.
  symlinkSync(builtPath('..'), join(project, 'node_modules', 'sluice'), 'dir');
  symlinkSync(join(projectRoot, 'node_modules', '@types'), join(project, 'node_modules', '@types'), 'dir');
  symlinkSync(join(projectRoot, 'node_modules', 'zod'), join(project, 'node_modules', 'zod'), 'dir');
  cpSync(
    join(projectRoot, 'test', 'integration', 'manual', 'doc-examples', 'names.d.ts'),
    join(project, 'source', 'names.d.ts'),
  );
  for (const { name, code } of examples) writeFileSync(join(project, name), code);
  const compilerOptions = {
    strict: true,
    skipLibCheck: true,
    allowJs: true,
    checkJs: true,
    rootDir: 'source',
    outDir: 'run',
    target: 'es2022',
    lib: ['es2023', 'esnext.disposable'],
    module: 'nodenext',
    types: ['node'],
    verbatimModuleSyntax: true,
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['source'] }));
  const compiled = node(join(projectRoot, 'node_modules', 'typescript', 'bin', 'tsc'), '-p', '.');
  compilerMessages = await compiled.then(
    ({ stdout }) => stdout,
    (error: Error & { stdout: string }) => error.stdout || error.message,
  );
});
after(() => rmSync(project, { recursive: true }));

test('TypeScript programs and all fragments pass the type check', () => {
  assert.ok(examples.filter(({ isProgram }) => isProgram).length >= 4);
  assert.equal(compilerMessages, '');
});

for (const { place, name, code } of examples.filter(({ isProgram }) => isProgram)) {
  test(`the program at ${place} exits and prints the documented output`, async () => {
    const path = join(project, name.replace('source/', 'run/').replace('.mts', '.mjs'));
    await using broker = await startBroker({ schemaRegistry: true });
    const program = readFileSync(path, 'utf8').replaceAll('localhost:9092', broker.bootstrapServers);
    writeFileSync(path, program.replaceAll('http://localhost:8081', broker.schemaRegistryUrl!));
    const { stdout } = await node(path);
    for (const [, shown] of code.matchAll(SHOWN_OUTPUT)) assert.ok(stdout.includes(shown!), stdout);
  });
}
