/** The metrics that clients send to the brokers, in the console of a cluster. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { ZERO_UUID } from '../../../src/common/base/uuid.ts';
import { connect } from '../../../src/common/network/channel.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { getTelemetrySubscriptions } from '../../../src/common/protocol/apis/get-telemetry-subscriptions.ts';
import { pushTelemetry } from '../../../src/common/protocol/apis/push-telemetry.ts';
import { double, gauge, metricsOf } from '../../../src/server/broker/client-metrics/otlp-metrics.test-support.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import type { ClientList } from '../../../src/tools/console/api/api-types.ts';
import { openConsole } from '../../harness/console/console-client.ts';

const LATENCY = 'org.apache.kafka.producer.request.latency.avg';

it('lists the clients of all brokers with their latest metrics', async () => {
  await using broker = await startBroker();
  await using page = await openConsole({ bootstrapServers: broker.bootstrapServers });
  assert.deepEqual(await page.call<ClientList>('GET', '/api/clients'), { clients: [], isOfOneBroker: false });
  const [host, port] = broker.bootstrapServers.split(':') as [string, string];
  const options = { host, port: Number(port), clientId: 'checkout', requestTimeoutMs: 60_000 };
  const channel = await connect(options, { clock: systemClock });
  await channel.request(apiVersions, 3, { clientSoftwareName: 'my-client', clientSoftwareVersion: '1.2' });
  const { clientInstanceId, subscriptionId } = await channel.request(getTelemetrySubscriptions, 0, {
    clientInstanceId: ZERO_UUID,
  });
  const metrics = metricsOf(gauge(LATENCY, double(12.5)), gauge('org.apache.kafka.producer.other', double(1)));
  const push = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0, metrics };
  assert.equal((await channel.request(pushTelemetry, 0, push)).errorCode, 0);
  const { clients } = await page.call<ClientList>('GET', '/api/clients');
  const [client] = clients!;
  assert.deepEqual(
    [client!.clientId, client!.instanceId, client!.software, client!.version],
    ['checkout', clientInstanceId, 'my-client', '1.2'],
  );
  assert.ok(client!.measuredAt! > 0);
  assert.deepEqual([client!.producer.requestLatencyMs, client!.producer.queueTimeMs], [12.5, null]);
  assert.equal(client!.consumer.maxLag, null);
  await channel.close();
});
