import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { emptyImage } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { newRecord } from '../metadata/records.ts';
import { applyDelta, type MetadataTarget } from './apply-metadata.ts';
import type { Replicas } from './replicas.ts';

const PARTITIONS = 20;

test('the configuration of a topic is resolved once, however many of its partitions change', () => {
  const topicId = '75rX1EzDRSu9_lw7dS6ASg';
  const numbers = Array.from({ length: PARTITIONS }, (_, partitionId) => partitionId);
  const assignment = { replicas: [1, 2], isr: [1, 2], removingReplicas: [], addingReplicas: [], directories: [] };
  const created = applyRecords(
    emptyImage('c'),
    [
      newRecord('topic', { name: 'orders', topicId }),
      ...numbers.map((partitionId) => newRecord('partition', { topicId, partitionId, leader: 1, ...assignment })),
    ],
    PARTITIONS,
    0,
  );
  const elections = numbers.map((partitionId) => {
    return newRecord('partitionChange', { topicId, partitionId, leader: 2, isr: [2] });
  });
  const elected = applyRecords(created.image, elections, 2 * PARTITIONS, 0);
  const config = loadBrokerConfig({ overrides: {} });
  const hosted: unknown[] = [];
  let resolved = 0;
  const target: MetadataTarget = {
    brokerId: 2,
    config: () => {
      resolved++;
      return config;
    },
    replicas: { host: ({ partition }: { partition: number }) => void hosted.push(partition) } as unknown as Replicas,
  };
  applyDelta(target, elected.delta, elected.image);
  assert.deepEqual(hosted, numbers);
  assert.equal(resolved, 1);
});
