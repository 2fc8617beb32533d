import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configRules } from './sluice-state.ts';
import { policyCheck } from './topic-policy.ts';

test('backups and mirrors omit cluster-specific configs', () => {
  const copiers = (name: string): string => {
    const { isInBackups, isMirrored } = configRules(name);
    return [isInBackups && 'backups', isMirrored && 'mirrors'].filter(Boolean).join();
  };
  for (const name of ['retention.ms', 'sluice.queue.enable', 'sluice.queue.max.jobs', 'unknown'])
    assert.equal(copiers(name), 'backups,mirrors', name);
  for (const name of ['min.insync.replicas', 'remote.storage.enable']) assert.equal(copiers(name), 'backups', name);
  for (const name of [
    'ssl.key.password',
    'leader.replication.throttled.replicas',
    'sluice.mirror',
    'sluice.attachment',
  ])
    assert.equal(copiers(name), '', name);
});

test('an internal topic rejects enabling a feature, but allows disabling it', () => {
  const problemOf = (name: string, value: string) =>
    policyCheck('__remote_log_metadata')(undefined, new Map([[name, value]]));
  for (const name of [
    'remote.storage.enable',
    'sluice.queue.enable',
    'sluice.delayed.delivery.enable',
    'errors.deadletterqueue.group.enable',
    'confluent.key.schema.validation',
    'sluice.value.schema.payload.validation',
  ]) {
    assert.match(problemOf(name, 'true') ?? '', /own disks/, name);
    assert.equal(problemOf(name, 'false'), undefined, name);
  }
});
