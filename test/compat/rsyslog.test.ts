/** The manual's recipe for rsyslog, with only its directory and broker address replaced. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../src/testing/index.ts';
import { until } from '../../src/testing/until.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { unusedPort } from '../harness/system/ports.ts';
import { endChild, endWithThisProcess } from '../harness/system/program.ts';
import { type Available, absent, requireToolchain } from '../harness/system/toolchain.ts';

const RECIPE = blocksOf('runbooks/troubleshooting.md', 'rsyslog loses messages during an outage', 'text')[0]!;
/** rsyslog retries a suspended action only after 30 seconds. */
const TIMEOUT_MS = 120_000;
const MESSAGES_PER_PHASE = 100;

function findRsyslog(): Available<string> {
  const hasModule = globSync('/usr/lib/*/rsyslog/omkafka.so').length > 0;
  return hasModule ? { value: '/usr/sbin/rsyslogd' } : absent('no rsyslog with omkafka');
}

/** The file `received` has rsyslog's own messages, which bypass the recipe, and those that have reached its queue. */
function configOf(directory: string, broker: string, port: number): string {
  const [spool, address] = ['/var/spool/rsyslog', 'localhost:9092'];
  assert.ok(RECIPE.includes(spool) && RECIPE.includes(address), 'the recipe has another directory or broker');
  const toFile = `action(type="omfile" file="${join(directory, 'received')}")`;
  return `
    global(processInternalMessages="on" net.enableDNS="off")
    if $inputname != "imtcp" then { ${toFile} stop }
    ${RECIPE.replaceAll(spool, directory).replaceAll(address, broker)}
    module(load="imtcp")
    input(type="imtcp" address="127.0.0.1" port="${port}")
    ${toFile}
  `;
}

test('rsyslog delivers the messages of an outage, even if it restarts meanwhile', async (context) => {
  const rsyslogd = requireToolchain(context, findRsyslog());
  if (rsyslogd === undefined) return;
  await using cluster = await startCluster({ topics: { logs: 3 } });
  const directory = makeTemporaryDirectory('sluice-rsyslog');
  const port = await unusedPort();
  const [config, pidFile, received] = ['rsyslog.conf', 'pid', 'received'].map((name) => join(directory, name));
  writeFileSync(config, configOf(directory, cluster.bootstrapServers, port));
  const log = () => (existsSync(received) ? readFileSync(received, 'utf8') : '');
  const untilLogged = (text: string) =>
    until(() => (log().includes(text) ? undefined : `no "${text}" in ${log()}`), { timeoutMs: TIMEOUT_MS });

  let child: ChildProcess | undefined;
  const stop = async () => child && endChild(child, TIMEOUT_MS);
  const start = async () => {
    rmSync(received, { force: true });
    child = spawn(rsyslogd, ['-n', '-f', config, '-i', pidFile], { stdio: ['ignore', 'inherit', 'inherit'] });
    endWithThisProcess(child);
    await untilLogged('] start');
  };
  const sent: string[] = [];
  const send = async (phase: string) => {
    const messages = Array.from({ length: MESSAGES_PER_PHASE }, (_, at) => `event-${phase}-${at}`);
    sent.push(...messages);
    const socket = connect(port, '127.0.0.1').resume();
    await once(socket.end(messages.map((each) => `<14>1 - web shop - - - ${each}\n`).join('')), 'close');
    await untilLogged(messages.at(-1)!);
  };
  const untilDelivered = () =>
    until(
      async () => {
        const stored = new Set((await cluster.records('logs')).map(({ value }) => value?.match(/event-\S+/)?.[0]));
        const missing = sent.filter((each) => !stored.has(each));
        return missing.length === 0 ? undefined : `${missing.length} messages are missing: ${missing}\n${log()}`;
      },
      { timeoutMs: TIMEOUT_MS },
    );

  try {
    await start();
    await send('before');
    await untilDelivered();
    await cluster.broker(1).stop();
    await send('outage');
    await stop();
    await start();
    await send('restarted');
    await cluster.broker(1).start();
    await untilDelivered();
  } finally {
    await stop();
    rmSync(directory, { recursive: true });
  }
});
