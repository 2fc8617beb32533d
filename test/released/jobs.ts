/** Opens what `capture-jobs.ts` has written. */
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client } from 'sluice';
import { systemClock } from '../../src/common/base/clock.ts';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SCHEMA_REGISTRY, startTestBroker } from '../harness/sluice/test-broker.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { isFree } from '../harness/system/ports.ts';
import { featureOptions } from './features.ts';
import { restoreTree } from './file-tree.ts';

/** Mirrors store the addresses of their source. These are below the ports that other tests choose. */
const [SOURCE_PORT, REGISTRY_PORT] = [18_650, 18_651];
export const SOURCE = `127.0.0.1:${SOURCE_PORT}`;
export const PASSWORD = 'only-for-the-registry';
export const SOURCE_REGISTRY = `http://reader:${PASSWORD}@127.0.0.1:${REGISTRY_PORT}`;

export const SOURCE_OPTIONS = {
  ...SCHEMA_REGISTRY,
  listeners: `PLAINTEXT://${SOURCE}`,
  'offsets.topic.num.partitions': '1',
  'log.index.size.max.bytes': '4096',
  'log.retention.ms': '-1',
};

export function jobOptions(root: string): Record<string, string> {
  // A job that was running waits for the end of its lock.
  return { ...featureOptions(root), 'group.share.min.record.lock.duration.ms': '1000' };
}

/** Serves `registry` at `SOURCE_REGISTRY`, only to clients with the password. */
export async function guardRegistry(registry: string): Promise<{ close(): Promise<void> }> {
  const login = `Basic ${Buffer.from(`reader:${PASSWORD}`).toString('base64')}`;
  const server = createServer((request, response) => {
    if (request.headers.authorization !== login) return void response.writeHead(401).end();
    const sent = forward(registry + request.url, { method: request.method }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    request.pipe(sent.on('error', () => response.destroy()));
  });
  await once(server.listen(REGISTRY_PORT, '127.0.0.1'), 'listening');
  return {
    async close() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

/**
 * Starts the source of the mirrors, and a broker beside the bucket of a release, with its data unless `isEmpty`. That broker's
 * clock begins `laterMs` after the capture. Only one test at a time can do this, because the source has fixed ports.
 */
export async function openJobs(context: TestContext, commit: string, { isEmpty = false, laterMs = 0 } = {}) {
  const root = makeTemporaryDirectory('sluice-released');
  const parts: { close(): Promise<void> }[] = [];
  const keep = <Part extends (typeof parts)[number]>(part: Part): Part => {
    parts.unshift(part);
    return part;
  };
  const close = async (): Promise<void> => {
    for (const part of parts.splice(0)) await part.close();
  };
  context.after(() => close().finally(() => rmSync(root, { recursive: true, force: true })));
  restoreTree(join(projectRoot, 'test/released', commit, 'jobs.json.gz'), root);
  await until(async () => (await isFree(SOURCE_PORT)) && (await isFree(REGISTRY_PORT)));
  const source = keep(await startTestBroker({ dataDirectory: join(root, 'source'), config: SOURCE_OPTIONS }));
  keep(await guardRegistry(source.schemaRegistryUrl!));

  const capturedAt = Number(readFileSync(join(root, 'captured-at'), 'utf8'));
  const shiftMs = capturedAt + laterMs - systemClock.wallMs();
  const start = async () => {
    const broker = keep(
      await startTestBroker({
        dataDirectory: join(root, isEmpty ? 'new' : 'data'),
        config: jobOptions(root),
        clock: { ...systemClock, wallMs: () => systemClock.wallMs() + shiftMs },
      }),
    );
    const brokers = `127.0.0.1:${broker.port}`;
    return { broker, brokers, client: keep(new Client({ brokers })) };
  };
  const sourceClient = keep(new Client({ brokers: SOURCE }));
  const restart = async () => {
    for (const part of parts.splice(0, 2)) await part.close();
    return start();
  };
  return {
    ...(await start()),
    root,
    bucket: `file://${join(root, 'bucket')}`,
    sourceClient,
    capturedAt,
    restart,
    close,
  };
}
