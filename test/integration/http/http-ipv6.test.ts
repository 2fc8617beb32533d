/** The HTTP listeners on machines with and without IPv6. */
import assert from 'node:assert/strict';
import { type ListenOptions, Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { it } from 'node:test';
import { startBroker } from '../../../src/testing/embedded.ts';

const HAS_IPV6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
const LOOPBACKS = HAS_IPV6 ? ['127.0.0.1', '[::1]'] : ['127.0.0.1'];

async function assertServes(listensAt: string, hosts: readonly string[]): Promise<void> {
  const config = { 'sluice.http.listener': `${listensAt}:0`, 'sluice.schema.registry.listener': `${listensAt}:0` };
  await using broker = await startBroker({ http: true, schemaRegistry: true, config });
  const [http, registry] = [broker.httpUrl!, broker.schemaRegistryUrl!].map((url) => new URL(url).port);
  for (const host of hosts) {
    for (const path of [`${http}/health/ready`, `${http}/metrics`, `${registry}/subjects`]) {
      const response = await fetch(`http://${host}:${path}`);
      assert.equal(response.status, 200, `${host}:${path}: ${await response.text()}`);
    }
  }
}

it('serves health, metrics and the registry over IPv4 and IPv6 at [::]', () => assertServes('[::]', LOOPBACKS));

it('accepts each loopback address as the Host of a local listener', async () => {
  for (const host of LOOPBACKS) await assertServes(host, [host]);
});

it('serves IPv4 at [::] if the kernel has no IPv6', async (t) => {
  const { listen } = Server.prototype;
  let refused = 0;
  t.mock.method(Server.prototype, 'listen', function (this: Server, ...args: [ListenOptions]) {
    if (args[0].host !== '::') return Reflect.apply(listen, this, args);
    refused++;
    process.nextTick(() => this.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })));
    return this;
  });
  await assertServes('[::]', ['127.0.0.1']);
  assert.equal(refused, 2);
});
