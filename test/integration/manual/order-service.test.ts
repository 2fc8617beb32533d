/** The order service and its workers in examples/orders ship each confirmed order exactly once, whatever fails. */
import assert from 'node:assert/strict';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { ExampleProgram } from '../../harness/system/example-program.ts';

/** Repeats the order until the service confirms it, as a client does after an error. */
async function order(port: string, id: string): Promise<void> {
  for (;;) {
    const body = JSON.stringify({ id, item: 'lamp' });
    const { status } = await fetch(`http://localhost:${port}/orders`, { method: 'POST', body });
    if (status === 201) return;
    assert.equal(status, 503);
  }
}

async function orderAll(port: string, from: number, count: number): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => order(port, `order-${from + index}`)));
}

async function run(broker: EmbeddedBroker, shipments: string): Promise<string[]> {
  const environment = { SLUICE_BROKERS: broker.bootstrapServers, SHIPMENTS: shipments, PORT: '0' };
  const service = new ExampleProgram('orders/service', environment);
  await service.waitUntil(() => service.lines.length > 0);
  const port = service.lines[0]!.split(' ').at(-1)!;
  const first = new ExampleProgram('orders/worker', environment);
  await orderAll(port, 0, 50);
  await first.waitUntil(() => first.lines.length > 0);
  // The worker's handler fails while the directory is missing.
  renameSync(shipments, `${shipments}-away`);
  const failing = orderAll(port, 150, 10);
  await first.waitUntil(() => first.errors.length > 0);
  renameSync(`${shipments}-away`, shipments);
  await failing;
  const second = new ExampleProgram('orders/worker', environment);
  const during = orderAll(port, 50, 50);
  await broker.stop();
  await broker.start();
  await during;
  const stopping = first.stop();
  await orderAll(port, 100, 50);
  await stopping;
  await second.waitUntil(() => readdirSync(shipments).length === 160);
  await second.stop();
  await service.stop();
  return [...first.lines, ...second.lines];
}

test('each confirmed order is shipped once, through failures, a broker restart, a second worker and SIGTERM during work', async () => {
  await using broker = await startBroker({ topics: { orders: 6 } });
  const shipments = makeTemporaryDirectory('sluice-orders');
  const shipped = await run(broker, shipments);
  assert.equal(readdirSync(shipments).length, 160);
  assert.equal(new Set(shipped).size, 160);
  assert.equal(shipped.length, 160);
  rmSync(shipments, { recursive: true });
});
