import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { libc } from '../process/libc.ts';
import { newMarkName, usesMarks } from '../process/process-identity.ts';
import { disk } from './disk.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const parent = makeTemporaryDirectory('sluice-lock');
after(() => rmSync(parent, { recursive: true, force: true }));

const diskUrl = new URL('./disk.ts', import.meta.url).href;

function newDirectory(name: string): string {
  const directory = join(parent, name);
  mkdirSync(directory);
  return directory;
}

/** Locks a directory in another process until its standard input ends or it is killed. */
async function lockInChild(directory: string, ffi: boolean): Promise<{ pid: number; kill: () => Promise<void> }> {
  const script = `const { disk } = await import(${JSON.stringify(diskUrl)});
    const lock = disk.lock(process.argv[1]); console.log('held'); process.stdin.on('end', () => lock.release()).resume();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script, directory], {
    env: { ...process.env, SLUICE_NO_FFI: ffi ? '0' : '1' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  return {
    pid: child.pid!,
    kill: async () => {
      child.kill('SIGKILL');
      await once(child, 'exit');
    },
  };
}

for (const ffi of [true, false]) {
  const skip = ffi && libc === undefined ? 'needs Linux and koffi' : false;
  const how = ffi ? 'with fcntl' : 'without fcntl';

  test(`a directory that another process has locked ${how} cannot be locked until that process dies`, {
    skip,
  }, async () => {
    const directory = newDirectory(`child-${ffi}`);
    const child = await lockInChild(directory, ffi);
    assert.throws(() => disk.lock(directory), {
      code: 'DIRECTORY_LOCKED',
      message: new RegExp(`in use by process ${child.pid}`),
    });
    await child.kill();
    disk.lock(directory).release();
  });
}

test('a process cannot lock a directory twice, even under another path', () => {
  const directory = newDirectory('same-process');
  const lock = disk.lock(directory);
  assert.throws(() => disk.lock(`${directory}/../same-process/`), { code: 'DIRECTORY_LOCKED' });
  lock.release();
  lock.release();
  const next = disk.lock(directory);
  assert.throws(() => disk.lock(directory), { code: 'DIRECTORY_LOCKED' });
  next.release();
  assert.deepEqual(readdirSync(directory), libc === undefined ? [] : ['.lock']);
});

test('an owner file is taken over if its process id was reused or its content is invalid', () => {
  const directory = newDirectory('stale');
  const earlierProcess = usesMarks ? newMarkName() : '12345';
  for (const content of ['1 1\n', '999999999 5\n', '', 'garbage', `${process.ppid} ${earlierProcess}\n`]) {
    writeFileSync(join(directory, '.lock.owner'), content);
    disk.lock(directory).release();
    assert.equal(existsSync(join(directory, '.lock.owner')), false);
  }
});

test('a copy of a locked directory is not locked', () => {
  const directory = newDirectory('in-use');
  const lock = disk.lock(directory);
  const copy = join(parent, 'copy');
  // On Windows, the marker file of the lock is open exclusively and cannot be copied.
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.includes('.lock.process-') });
  const lockOfCopy = disk.lock(copy);
  assert.throws(() => disk.lock(directory), { code: 'DIRECTORY_LOCKED' });
  lockOfCopy.release();
  lock.release();
});

const python = spawnSync('python3', ['--version']).status === 0;
test('an fcntl lock of another process, such as Apache Kafka, is respected', {
  skip: libc === undefined ? 'needs Linux and koffi' : !python && 'python3 is not installed',
}, async () => {
  const directory = newDirectory('foreign');
  const child = spawn(
    'python3',
    [
      '-c',
      'import fcntl,sys,time\nf=open(sys.argv[1],"a+")\nfcntl.lockf(f,fcntl.LOCK_EX|fcntl.LOCK_NB)\nprint("held",flush=True)\ntime.sleep(60)',
      join(directory, '.lock'),
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  await once(child.stdout, 'data');
  assert.throws(() => disk.lock(directory), { code: 'DIRECTORY_LOCKED', message: new RegExp(`process ${child.pid}`) });
  child.kill('SIGKILL');
  await once(child, 'exit');
  const lock = disk.lock(directory);
  const probe = spawnSync('python3', [
    '-c',
    'import fcntl,sys\nf=open(sys.argv[1],"a+")\nfcntl.lockf(f,fcntl.LOCK_EX|fcntl.LOCK_NB)',
    join(directory, '.lock'),
  ]);
  assert.notEqual(probe.status, 0, 'the other program cannot take a lock that Sluice holds');
  lock.release();
});
