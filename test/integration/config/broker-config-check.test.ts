/** A change of one broker's options that arrives at another broker. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../../src/common/base/errors.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

test('a config change is rejected while its broker is running but unresponsive', async (t) => {
  const services: BrokerServices[] = [];
  await using first = await startTestBroker({ onServices: (each) => services.push(each) });
  const config = { 'node.id': '2', 'process.roles': 'broker', 'controller.quorum.voters': `1@127.0.0.1:${first.port}` };
  await using _second = await startTestBroker({ config });
  const connection = first.connect();
  t.after(() => connection.close());
  const configs = [{ name: 'num.replica.fetchers', value: '2', configOperation: 0 }];
  const request = { resources: [{ resourceType: 4, resourceName: '2', configs }] };
  const alter = async () => JSON.stringify(await connection.request(incrementalAlterConfigs, 1, request));
  const timeOut = () => Promise.reject(new SluiceError('REQUEST_TIMED_OUT', 'no response'));
  const { mock } = t.mock.method(services[0]!.nodes.brokers, 'request', timeOut);
  assert.match(await alter(), /Broker 2 cannot check the change: no response/);
  mock.restore();
  assert.match(await alter(), /"errorCode":0/);
});
