/**
 * Runs the recipes for containers and for tests with their own ports, each in a network namespace. The command and the health
 * check come from the Dockerfile. No container engine takes part.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { makeTemporaryDirectory } from '../../src/base/temporary-directory.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { sandboxPrefix } from '../harness/system/sandbox.ts';

const prefix = sandboxPrefix();
const skip = prefix === undefined && process.env['CI'] !== 'true' && 'this machine permits no namespaces';
/** The address of the container, to which an engine forwards the published ports. */
const ADDRESS = '192.0.2.1';
const SCRIPT_TIMEOUT_MS = 120_000;

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8');

function commandOf(instruction: RegExp): string {
  return (JSON.parse(instruction.exec(read('deploy/Dockerfile'))![1]!) as string[]).join(' ');
}

function variablesIn(compose: string): Record<string, string> {
  return Object.fromEntries(Array.from(compose.matchAll(/^ +(KAFKA_\w+): "?(.*?)"?$/gm), ([, ...pair]) => pair));
}

function runScript(lines: readonly string[], variables: Readonly<Record<string, string>> = {}): string {
  assert.ok(prefix !== undefined, 'this machine permits no namespaces');
  const root = makeTemporaryDirectory('sluice-recipe');
  try {
    writeFileSync(join(root, 'sluice'), `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`, { mode: 0o755 });
    const env = { PATH: `${root}:${process.env['PATH']}`, HOME: root, SLUICE_CONTAINER_ROOT: root, ...variables };
    const args = [...prefix.slice(1), 'bash', '-ec', lines.join('\n')];
    const options = { cwd: root, env, encoding: 'utf8', timeout: SCRIPT_TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
    const { status, stdout, stderr } = spawnSync(prefix[0]!, args, options);
    assert.equal(status, 0, `${stdout}\n${stderr}`);
    return stdout;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function runContainer(variables: Readonly<Record<string, string>>, lines: readonly string[]): string {
  const start = [`ip address add ${ADDRESS}/32 dev lo`, `${commandOf(/^CMD (.*)/m)} &`];
  const healthy = `until ${commandOf(/^HEALTHCHECK .* CMD (.*)/m)}; do kill -0 $!; done`;
  return runScript([...start, healthy, ...lines, 'kill $!', 'wait $!'], variables);
}

function askConsole(host: string, header = ''): string {
  return `curl -s -w '\\n${host}${header && ' forwarded'}: %{http_code}\\n' -H 'Host: ${host}:8092' ${header} ${ADDRESS}:8092/api/topics`;
}

it('without variables, the image serves clients of the host, and its console only itself', { skip }, () => {
  const output = runContainer({}, [
    `echo hello | sluice produce greetings -b ${ADDRESS}:9092`,
    'sluice consume greetings --from-beginning --max 1',
    `curl -s ${ADDRESS}:8092 || echo "console: $?"`,
  ]);
  assert.match(output, /^hello\nconsole: 7$/m);
});

it('deploy/compose.yaml serves both listeners, and the console to browsers of the host', { skip }, () => {
  const output = runContainer(variablesIn(read('deploy/compose.yaml')), [
    `sluice wait -b ${ADDRESS}:9092`,
    `: < /dev/tcp/${ADDRESS}/19092`,
    askConsole('localhost'),
    askConsole('rebound.example'),
    askConsole('localhost', "-H 'X-Forwarded-For: 192.0.2.2'"),
  ]);
  for (const line of ['localhost: 200', 'rebound.example: 403', 'localhost forwarded: 403'])
    assert.ok(output.includes(`\n${line}\n`), output);
});

it('an open HTTP listener alone does not open the console', { skip }, () => {
  assert.match(runContainer({ KAFKA_SLUICE_HTTP_LISTENER: '0.0.0.0:8092' }, [askConsole('localhost')]), /LOCAL_ONLY/);
});

it('the compose file in docs/containers.md creates its topics', { skip }, () => {
  const lines = ['sluice wait --topic orders --topic prices', 'sluice topics describe prices'];
  assert.match(runContainer(variablesIn(read('docs/containers.md')), lines), /compact/);
});

it('the steps for GitHub Actions in docs/deployment.md start and stop a broker', { skip }, () => {
  const steps = Array.from(read('docs/deployment.md').matchAll(/^ +(?:- )?run: (sluice .*)$/gm), ([, step]) => step!);
  assert.match(runScript(steps), /is ready[\s\S]*orders[\s\S]*has stopped/);
});
