import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../../../../server/config/load-broker-config.ts';
import { replicationDefaults } from './run-cluster.ts';

test('replication defaults do not override the configuration file or the environment', () => {
  const config = loadBrokerConfig({
    file: { path: 'server.properties', text: 'min.insync.replicas=3' },
    environment: { KAFKA_DEFAULT_REPLICATION_FACTOR: '4' },
  });
  assert.deepEqual(replicationDefaults(5, config), ['offsets.topic.replication.factor=3']);
});
