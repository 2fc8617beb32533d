/** Tracing libraries see the same with the package that replaces kafkajs as with kafkajs. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../src/testing/embedded.ts';
import { hasNodeTools, requireTool, toolPackages, toolsDirectory } from '../harness/clients/node-tools.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';

interface Span {
  readonly name: string;
  readonly id: string;
  readonly parent: string | undefined;
  readonly attributes: readonly string[];
}

// biome-ignore lint/suspicious/noExplicitAny: the formats of other products
type Foreign = any;

/** How each collector reads a request, and the header of the library. */
const LIBRARIES: Readonly<Record<string, { header: string; spansOf(body: Buffer, path: string): Span[] }>> = {
  opentelemetry: {
    header: 'traceparent',
    spansOf: (body) =>
      JSON.parse(String(body))
        .resourceSpans.flatMap((resource: Foreign) => resource.scopeSpans.flatMap((scope: Foreign) => scope.spans))
        .map(({ name, spanId: id, parentSpanId: parent, attributes }: Foreign) => {
          return { name, id, parent, attributes: attributes.map(({ key }: Foreign) => key) };
        }),
  },
  datadog: {
    header: 'x-datadog-trace-id',
    spansOf: (body, path) =>
      (path.endsWith('/traces') ? requireTool('@msgpack/msgpack').decode(body, { useBigInt64: true }) : [])
        .flat()
        .map(({ name, span_id, parent_id, meta }: Foreign) => {
          const attributes = Object.keys(meta).filter((key) => /^(kafka|messaging)\./.test(key));
          return { name, id: String(span_id), parent: String(parent_id), attributes };
        }),
  },
  sentry: {
    header: 'sentry-trace',
    spansOf: (body) =>
      String(body)
        .split('\n')
        .flatMap((line) => (line === '' ? [] : (JSON.parse(line).items ?? [])))
        .map(({ name, span_id: id, parent_span_id: parent, attributes }: Foreign) => {
          return {
            name,
            id,
            parent,
            attributes: Object.keys(attributes).filter((key) => key.startsWith('messaging.')),
          };
        }),
  },
};

const broker = await startBroker();
after(() => broker.close());

/** The headers of the consumed messages, and each kind of span with its parent and attributes. */
async function trace(context: TestContext, library: string, kafkajs: string, topic: string) {
  const home = makeTemporaryDirectory('sluice-tracing');
  context.after(() => rmSync(home, { recursive: true, force: true }));
  cpSync(kafkajs, join(home, 'node_modules', 'kafkajs'), { recursive: true });
  cpSync(join(toolsDirectory, 'traced-program.js'), join(home, 'main.js'));
  const spans: Span[] = [];
  const collector = createServer(async (request, response) => {
    const body = await buffer(request);
    const plain = request.headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body;
    // A library sends spans again if the response is late.
    const received = LIBRARIES[library]!.spansOf(plain, request.url!);
    spans.push(...received.filter(({ id }) => !spans.some((known) => known.id === id)));
    response.end('{}');
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  context.after(() => collector.close());
  const url = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const { stdout } = await runSuccessfully(
    process.execPath,
    ['main.js', library, url, broker.bootstrapServers, topic],
    {
      workingDirectory: home,
      environment: { NODE_PATH: toolPackages },
    },
  );
  const described = spans.map(({ name, parent, attributes }) =>
    `${name} < ${spans.find(({ id }) => id === parent)?.name}: ${attributes.toSorted()}`.replaceAll(topic, 'orders'),
  );
  // Fetches decide how many batches the messages arrive in.
  const isOfBatch = (span: string): boolean => /^(poll|receive|kafka.consume < undefined)/.test(span);
  const counted = [...described.filter((span) => !isOfBatch(span)), ...new Set(described.filter(isOfBatch))];
  return { headers: JSON.parse(String(stdout)) as [string, string[]][], spans: counted.sort() };
}

for (const [library, { header }] of Object.entries(LIBRARIES)) {
  test(`${library} has the same spans and headers as with kafkajs`, async (context) => {
    if (!hasNodeTools(context)) return;
    const [expected, actual] = await Promise.all([
      trace(context, library, join(toolPackages, 'kafkajs'), `${library}-kafkajs`),
      trace(context, library, join(projectRoot, 'dist', 'kafkajs'), `${library}-sluice`),
    ]);
    assert.deepEqual(actual, expected);
    assert.ok(actual.headers[0]![1].includes(header) && actual.headers[0]![1].includes('own'));
    const continued = actual.spans.filter((span) =>
      /^(process orders < send|kafka.consume < kafka.produce)/.test(span),
    );
    assert.ok(continued.length >= 2, actual.spans.join('\n'));
  });
}
