import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { httpAddress } from './http-address.ts';

test('the default port follows from the port of the broker, or from that of a dedicated controller', () => {
  const portOf = (roles: string, listeners: string): number | undefined => {
    const overrides = {
      'node.id': '1',
      'process.roles': roles,
      listeners,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': '1@one:9093,2@two:9093,3@three:9093',
    };
    return httpAddress(loadBrokerConfig({ overrides }))?.port;
  };
  assert.equal(portOf('broker,controller', 'CONTROLLER://one:9093,PLAINTEXT://one:9092'), 8092);
  assert.equal(portOf('controller', 'CONTROLLER://one:9093'), 8093);
});
