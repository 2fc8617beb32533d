/**
 * The blocks of `console` in README.md and docs/. The commands of a page run in turn, in one directory and against one new
 * `sluice start --schema-registry`, and must print what the page shows. Those of `console cluster` get `--brokers 3`.
 * A program of the page whose first line is a comment with a file name, such as `// worker.mjs`, is in the directory.
 * A program whose output has the line `^C` gets SIGINT when it has printed the lines before that one.
 * A block of `console fragment` needs more than that, so the test of its subject runs it.
 */
import assert from 'node:assert/strict';
import { exec } from 'node:child_process';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { allPages, commandsOf, findBlocks } from '../../harness/manual/blocks.ts';
import { assertShape } from '../../harness/manual/shape.ts';
import { MAIN, SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';
import { findCommand } from '../../harness/system/toolchain.ts';

const FILE_NAME = /^\/\/ ([\w.-]+\.m?js)\n/;
const BROKERS_OF_MARKS = { console: 1, 'console cluster': 3 };
const MAX_COMMAND_MS = 60_000;
const FOREIGN_PROGRAM = /^(strace|fincore|kcat|curl) /;
const CTRL_C = /^\^C\n/m;
/** These commands change nothing, and show what brokers do in the background. They run until their output is as shown. */
const WATCHING = /^sluice queues (list|dead-letters)\b/;

const pages = allPages();
const programs = findBlocks(pages, /^js/).filter(({ code }) => FILE_NAME.test(code));
for (const { mark, page } of findBlocks(pages, /^console/)) assert.match(mark, /^console( cluster| fragment)?$/, page);

for (const [mark, brokers] of Object.entries(BROKERS_OF_MARKS)) {
  const blocks = findBlocks(pages, mark);
  for (const page of new Set(blocks.map((block) => block.page))) {
    const commands = blocks.filter((block) => block.page === page).flatMap(({ code }) => commandsOf(code));
    const missing = commands
      .flatMap(({ command }) => FOREIGN_PROGRAM.exec(command)?.[1] ?? [])
      .find((name) => !findCommand(name));
    const title = `the commands of ${join('docs', page)} print what it shows${brokers > 1 ? ', with three brokers' : ''}`;
    test(title, { skip: missing !== undefined && `${missing} is not installed` }, async (context) => {
      const run = await openTerminal(context, page, brokers);
      for (const { command, output } of commands) {
        const check = async () => {
          const { printed, hasFailed } = await run(command, CTRL_C.test(output) ? output.split(CTRL_C)[0] : undefined);
          assert.equal(hasFailed, /^error: /m.test(output), `${command}\n${printed}`);
          assertShape(printed, output.replace(CTRL_C, ''));
        };
        await (WATCHING.test(command) ? eventually(check, { timeoutMs: MAX_COMMAND_MS }) : check());
      }
    });
  }
}

async function openTerminal(context: TestContext, page: string, brokers: number) {
  const cwd = makeTemporaryDirectory('sluice-terminal');
  // Each broker has a port, and the controllers follow.
  const port = await unusedConsecutivePorts(2 * brokers);
  const [httpPort, registryPort] = [await unusedConsecutivePorts(brokers), await unusedConsecutivePorts(brokers)];
  const settings = {
    'sluice.http.listener': `localhost:${httpPort}`,
    'sluice.schema.registry.listener': `localhost:${registryPort}`,
  };
  const count = brokers > 1 ? ['--brokers', String(brokers)] : [];
  const sluice = new SluiceProcess(['--port', String(port), '--schema-registry', ...count], { cwd, settings });
  context.after(async () => {
    await sluice.end('SIGTERM');
    rmSync(cwd, { recursive: true });
  });
  const withPorts = (text: string) =>
    text
      .replaceAll('localhost:9092', `localhost:${port}`)
      .replaceAll('localhost:8092', `localhost:${httpPort}`)
      .replaceAll('localhost:8081', `localhost:${registryPort}`);
  const asShown = (text: string) =>
    text.replaceAll(/\b\d{5}\b/g, (number) => {
      const broker = Number(number) - port;
      return broker >= 0 && broker < brokers ? String(9092 + broker) : number;
    });

  const commands = join(cwd, 'node_modules', '.bin');
  mkdirSync(commands, { recursive: true });
  symlinkSync(builtPath('..'), join(cwd, 'node_modules', 'sluice'), 'dir');
  symlinkSync(join(projectRoot, 'node_modules', 'zod'), join(cwd, 'node_modules', 'zod'), 'dir');
  writeFileSync(join(commands, 'sluice'), `#!/bin/sh\nexec node "${MAIN}" "$@"\n`, { mode: 0o755 });
  for (const { code } of programs.filter((each) => each.page === page))
    writeFileSync(join(cwd, FILE_NAME.exec(code)![1]!), withPorts(code));
  const env = {
    PATH: [commands, dirname(process.execPath), process.env['PATH']].join(delimiter),
    HOME: cwd,
    SLUICE_BROKERS: `localhost:${port}`,
  };
  await sluice.ready;
  return (command: string, beforeCtrlC?: string) =>
    new Promise<{ printed: string; hasFailed: boolean }>((resolve) => {
      // The program replaces the shell, so that it gets the signal.
      const script = `exec 2>&1 </dev/null\n${beforeCtrlC === undefined ? '' : 'exec '}${withPorts(command)}`;
      const child = exec(script, { cwd, env, timeout: MAX_COMMAND_MS }, (error, printed) =>
        resolve({ printed: asShown(printed), hasFailed: error !== null }),
      );
      if (beforeCtrlC === undefined) return;
      let soFar = '';
      child.stdout!.on('data', (text: string) => {
        soFar += text;
        if (!child.killed && hasShape(asShown(soFar), beforeCtrlC)) child.kill('SIGINT');
      });
    });
}

function hasShape(printed: string, shown: string): boolean {
  try {
    assertShape(printed, shown);
    return true;
  } catch {
    return false;
  }
}
