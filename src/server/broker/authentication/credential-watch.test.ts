import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import type { Connection } from '../../connections/connection.ts';
import { emptyImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { imageDifference } from '../../metadata/image-difference.ts';
import { newRecord } from '../../metadata/records.ts';
import { scramKey } from '../../metadata/security-image.ts';
import { CLOSE_GRACE_MS, CredentialWatch } from './credential-watch.ts';

const user = (name: string) => ({ name, mechanism: 1 });
const keyOf = (name: string) => scramKey(user(name));

function watchOne() {
  const clock = new SimulatedClock();
  const watch = new CredentialWatch({ clock, logger: silentLogger, token: () => undefined, nodeUser: () => 'node' });
  const calls: string[] = [];
  const methods = { close: () => calls.push('close'), destroy: () => calls.push('destroy'), onClose: () => undefined };
  const connection = { ...methods, peerRole: 'node' } as unknown as Connection;
  const offer = (name: string) => watch.onOffered(connection, { kind: 'password', user: name, key: keyOf(name) });
  return { clock, watch, calls, offer, accept: () => watch.onAccepted(connection) };
}

test('a connection whose requests do not finish is destroyed after the grace period', () => {
  const { clock, watch, calls, offer, accept } = watchOne();
  offer('alice');
  accept();
  watch.onDeleted([keyOf('bob')]);
  assert.deepEqual(calls, []);
  watch.onDeleted([keyOf('alice')]);
  assert.deepEqual(calls, ['close']);
  clock.advance(CLOSE_GRACE_MS);
  assert.deepEqual(calls, ['close', 'destroy']);
});

test('an unfinished exchange neither outlives its user nor replaces the user of the connection', () => {
  for (const deleted of ['alice', 'bob']) {
    const { watch, calls, offer, accept } = watchOne();
    offer('alice');
    accept();
    offer('bob');
    watch.onDeleted([keyOf(deleted)]);
    assert.deepEqual(calls, ['close'], deleted);
  }
});

test('a delta names a deleted credential even if the same change creates it again', () => {
  const bytes = Buffer.alloc(32);
  const keys = { salt: bytes, storedKey: bytes, serverKey: bytes, iterations: 4096 };
  const create = newRecord('userScramCredential', { ...user('alice'), ...keys });
  const remove = newRecord('removeUserScramCredential', user('alice'));
  const empty = emptyImage('cluster');
  const { image } = applyRecords(empty, [create], 0, 1);
  assert.deepEqual(applyRecords(image, [create], 1, 1).delta.deletedScramCredentials, []);
  assert.deepEqual(applyRecords(image, [remove, create], 2, 1).delta.deletedScramCredentials, [keyOf('alice')]);
  assert.deepEqual(imageDifference(image, empty).deletedScramCredentials, [keyOf('alice')]);
});
