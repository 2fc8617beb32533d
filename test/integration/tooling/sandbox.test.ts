import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { codePath } from '../../harness/system/paths.ts';

const skip = process.platform === 'win32' && 'Windows has no signals to forward';

test('SIGTERM to the runInSandbox() process also terminates the sandboxed command', { skip }, async () => {
  const command = [process.execPath, '-e', 'console.log("started"); setTimeout(console.log, 30_000, "survived")'];
  const program = `import { runInSandbox } from ${JSON.stringify(codePath('test/harness/system/sandbox.ts'))};
    await runInSandbox(${JSON.stringify(command)});`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
    child.kill('SIGTERM');
  });
  // The pipe closes when the command has ended too.
  await once(child, 'close');
  assert.equal(output, 'started\n');
});
