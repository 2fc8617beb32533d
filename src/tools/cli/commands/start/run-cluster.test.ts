import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../../../../server/config/load-broker-config.ts';
import { replicationDefaults } from './run-cluster.ts';

test('replication defaults do not override the configuration file or the environment', () => {
  const config = loadBrokerConfig({
    file: { path: 'server.properties', text: 'min.insync.replicas=3\nlog.flush.interval.messages=100' },
    environment: { KAFKA_DEFAULT_REPLICATION_FACTOR: '4' },
  });
  assert.deepEqual(replicationDefaults(5, config), ['offsets.topic.replication.factor=3']);
});

test('brokers on one machine fsync every write, unless they join the controllers of other machines', () => {
  const flushes = (overrides: Record<string, string>) =>
    replicationDefaults(3, loadBrokerConfig({ overrides })).includes('log.flush.interval.messages=1');
  const quorum = (voters: string) => ({
    'node.id': '1',
    listeners: 'PLAINTEXT://a:9092,CONTROLLER://a:9093',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': voters,
  });
  assert.deepEqual([{}, quorum('1@a:9093')].map(flushes), [true, true]);
  const joining = { 'node.id': '4', 'process.roles': 'broker', 'controller.quorum.voters': '1@a:9092' };
  assert.deepEqual([joining, quorum('1@a:9093,2@b:9093,3@c:9093')].map(flushes), [false, false]);
});
