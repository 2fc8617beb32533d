import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { cgroupMemoryLimit } from './cgroup-memory.ts';
import { GarbageLimit } from './garbage-limit.ts';
import { fileBeside } from './installation.ts';
import { divideMemory, RUNTIME_BYTES } from './memory-limits.ts';

const MIB = 2 ** 20;
const MACHINE_BYTES = 64 * 1024 * MIB;

const limitIn = (files: Record<string, string>) => cgroupMemoryLimit((path) => files[path]);

test('with cgroup v2, the lowest limit of all ancestors applies', () => {
  const files = {
    '/proc/self/cgroup': '0::/pods/pod/broker\n',
    '/sys/fs/cgroup/pods/pod/broker/memory.max': 'max\n',
    '/sys/fs/cgroup/pods/pod/memory.max': '500\n',
    '/sys/fs/cgroup/pods/memory.max': '9000\n',
  };
  assert.equal(limitIn(files), 500);
  assert.equal(limitIn({ ...files, '/sys/fs/cgroup/pods/pod/broker/memory.high': '400\n' }), 400);
  assert.equal(limitIn({ '/proc/self/cgroup': '0::/\n', '/sys/fs/cgroup/memory.max': '300\n' }), 300);
  assert.equal(limitIn({ '/proc/self/cgroup': '0::/\n', '/sys/fs/cgroup/memory.max': 'max\n' }), Infinity);
});

test('with cgroup v1, the limit is found even if only the cgroup of the container is mounted', () => {
  const membership = { '/proc/self/cgroup': '5:cpu:/\n4:memory:/docker/abc\n0::/\n' };
  const stat = 'cache 1\nhierarchical_memory_limit 700\nhierarchical_memsw_limit 900\n';
  assert.equal(limitIn({ ...membership, '/sys/fs/cgroup/memory/docker/abc/memory.stat': stat }), 700);
  assert.equal(limitIn({ ...membership, '/sys/fs/cgroup/memory/memory.stat': stat }), 700);
  assert.equal(limitIn(membership), undefined);
  assert.equal(limitIn({}), undefined);
});

test('without a container limit, the memory limits keep their defaults', () => {
  assert.deepEqual(divideMemory(Infinity, MACHINE_BYTES), {
    totalBytes: Infinity,
    heapBytes: Infinity,
    requestBytes: 512 * MIB,
    nodeRequestBytes: 16 * MIB,
    idleFrameBytes: 16 * MIB,
    sharedFrameBytes: 16 * MIB,
    writeBacklogBytes: 64 * MIB,
    journalCommitBytes: MIB,
    dedupeBufferBytes: Infinity,
    indexCacheBytes: 64 * MIB,
    largestRequestBytes: Infinity,
    decompressedBatchBytes: 128 * MIB,
    socketBufferBytes: undefined,
    ioChunkBytes: 256 * 1024,
    uncappedConnections: Infinity,
    searchBufferBytes: 8 * MIB,
    backupFileBytes: 16 * MIB,
    processHeapBytes: 256 * MIB,
    recordThreads: 4,
    processesPerPool: 2,
    fileThreads: Infinity,
    backupCopies: 4,
    workerSemiSpaceMiB: Infinity,
    isScarce: false,
  });
  assert.equal(divideMemory(Infinity, 1024 * MIB).requestBytes, 128 * MIB);
});

test('the limits and the socket buffers of 300 connections add up to no more than the container has', () => {
  for (const mebibytes of [256, 300, 512, 1024, 2048, 4096]) {
    const { totalBytes, socketBufferBytes, ioChunkBytes, recordThreads, ...shares } = divideMemory(
      mebibytes * MIB,
      MACHINE_BYTES,
    );
    const { largestRequestBytes, decompressedBatchBytes, processHeapBytes, ...lasting } = shares;
    assert.ok(Math.min(largestRequestBytes, decompressedBatchBytes) > 50 * MIB, 'large messages are still accepted');
    const sum = Object.entries(lasting).reduce(
      (total, [name, bytes]) => total + (name.endsWith('Bytes') ? bytes : 0),
      RUNTIME_BYTES + 300 * 2 * socketBufferBytes!,
    );
    assert.ok(sum <= totalBytes, `${sum} bytes in ${mebibytes} MiB`);
  }
});

test('SLUICE_BROKER_MEMORY_BYTES overrides the detected limit, and must be a number', () => {
  const module = pathToFileURL(fileBeside(import.meta.url, 'memory-limits'));
  const script = `import('${module}').then((m) => console.log(m.shareMemory(3) ?? m.memoryLimits().totalBytes))`;
  const runWith = (bytes: string) =>
    spawnSync(process.execPath, ['--eval', script], { env: { SLUICE_BROKER_MEMORY_BYTES: bytes }, encoding: 'utf8' });
  assert.equal(runWith('536870912').stdout, '536870912\n');
  assert.match(runWith('512M').stderr, /=512M is not a positive number/);
});

test('garbage is collected only if memory is short and enough has accumulated', () => {
  const usage = { resident: 100, live: 20, garbage: 0, collections: 0 };
  const limit = new GarbageLimit(256 * MIB, {
    residentBytes: () => usage.resident * MIB,
    allocatedBytes: () => (usage.live + usage.garbage) * MIB,
    collect: () => Object.assign(usage, { garbage: 0, collections: usage.collections + 1 }),
  });
  const collectionsAfter = (change: object): number => {
    Object.assign(usage, change);
    limit.check();
    return usage.collections;
  };
  assert.equal(collectionsAfter({}), 0);
  assert.equal(collectionsAfter({ garbage: 40 }), 0);
  assert.equal(collectionsAfter({ resident: 200 }), 1);
  assert.equal(collectionsAfter({ garbage: 10 }), 1);
  assert.equal(collectionsAfter({ live: 60 }), 2);
  assert.equal(collectionsAfter({}), 2, 'live objects do not cause one collection after another');
});
