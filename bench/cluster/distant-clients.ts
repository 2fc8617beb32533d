/**
 * The throughput of kcat over TLS and a link with a long round trip, to a broker with a memory limit. The reference is 0.3.0,
 * which leaves the socket buffers of TLS connections to the kernel. Needs root.
 *
 * usage: npm run bench -- distant-clients [--mebibytes 1024] [--round-trip-ms 70] [--rounds 3]
 */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../../test/harness/security/certificates.ts';
import { findReleasedSluice } from '../../test/harness/sluice/released-sluice.ts';
import { MAIN, SluiceProcess } from '../../test/harness/sluice/sluice-process.ts';
import { MemoryCgroup } from '../../test/harness/system/memory-cgroup.ts';
import { runSuccessfully } from '../../test/harness/system/program.ts';
import { insideSandbox, runInSandbox, sandboxPrefix } from '../../test/harness/system/sandbox.ts';
import { compileProgram, startServer } from '../harness/native-program.ts';

const REFERENCE_RELEASE = 'ef652a76';
const [BROKER, CLIENT] = ['10.70.0.1', '10.70.0.2'];
const RECORDS = 10_000;
const RECORD_BYTES = 10_000;
const bothBuffers = (bytes: number) => ({
  'socket.send.buffer.bytes': `${bytes}`,
  'socket.receive.buffer.bytes': `${bytes}`,
});

const { values } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '1024' },
    'round-trip-ms': { type: 'string', default: '70' },
    rounds: { type: 'string', default: '3' },
  },
});
const reference = await findReleasedSluice(REFERENCE_RELEASE);
if (!insideSandbox()) {
  assert.ok(sandboxPrefix(), 'this benchmark needs network namespaces');
  process.exit(await runInSandbox(process.argv));
}

const home = makeTemporaryDirectory('sluice-distant-clients');
const shell = (script: string) =>
  runSuccessfully('sh', ['-ec', script], { workingDirectory: home, timeoutMs: 600_000 });
const link = await startServer(await compileProgram('delay-link'), [
  'near',
  'far',
  `${Number(values['round-trip-ms']) / 2}`,
]);
try {
  await shell(`ip netns add client; ip link set far netns client
    ip address add ${BROKER}/24 dev near; ip link set near txqueuelen 10000 addrgenmode none up
    ip -n client address add ${CLIENT}/24 dev far; ip -n client link set far txqueuelen 10000 addrgenmode none up`);
  new TestAuthority(home).certify('broker', { hosts: [BROKER] });
  writeFileSync(join(home, 'records'), `${'x'.repeat(RECORD_BYTES - 1)}\n`.repeat(RECORDS));
  const before = await measure(reference, {});
  const report = (name: string, rates: readonly number[]) => {
    const [produce, consume] = rates.map((rate, at) => `${rate.toFixed(1)} MB/s (${(rate / before[at]!).toFixed(2)})`);
    console.log(`${name.padEnd(20)} produce ${produce}, consume ${consume}`);
  };
  report('0.3.0', before);
  report('default settings', await measure(MAIN, {}));
  report('both buffers 4 MiB', await measure(MAIN, bothBuffers(4 * 2 ** 20)));
  report('both buffers -1', await measure(MAIN, bothBuffers(-1)));
} finally {
  await link.stop();
  rmSync(home, { recursive: true });
}

/** Returns the throughput of a producer and a consumer. */
async function measure(main: string, buffers: Record<string, string>): Promise<number[]> {
  const cgroup = new MemoryCgroup(Number(values.mebibytes) * 2 ** 20);
  const settings = {
    listeners: `PLAINTEXT://127.0.0.1:9092,SSL://${BROKER}:9094`,
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': join(home, 'broker.p12'),
    'ssl.keystore.password': 'secret',
    ...NO_FSYNC,
    ...buffers,
  };
  const broker = new SluiceProcess(['--data-dir', join(home, 'data')], { main, settings, launcher: cgroup.launcher });
  try {
    await broker.ready;
    await shell('echo first | kcat -P -b 127.0.0.1:9092 -t events');
    const consume = `-C -o beginning -c ${RECORDS} -f '' -X fetch.message.max.bytes=16000000`;
    return [await medianThroughput('-P -l records'), await medianThroughput(consume)];
  } finally {
    await broker.end('SIGKILL');
    await cgroup.remove();
    rmSync(join(home, 'data'), { recursive: true, force: true });
  }
}

/** In MB/s, including the time to connect. */
async function medianThroughput(flags: string): Promise<number> {
  const rates: number[] = [];
  while (rates.length < Number(values.rounds)) {
    const startMs = performance.now();
    await shell(
      `ip netns exec client kcat -b ${BROKER}:9094 -X security.protocol=SSL -X ssl.ca.location=ca.crt -t events -p 0 ${flags}`,
    );
    rates.push((RECORDS * RECORD_BYTES) / 1000 / (performance.now() - startMs));
  }
  return rates.sort((one, other) => one - other)[rates.length >> 1]!;
}
