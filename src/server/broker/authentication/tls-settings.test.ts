import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { copyFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { hasOpenssl, TestAuthority } from '../../../../test/harness/security/certificates.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { interBrokerTls } from './tls-settings.ts';

test('connections to other nodes share their parsed key until its file or its setting changes', {
  skip: !hasOpenssl && 'openssl is not installed',
}, (context) => {
  const directory = makeTemporaryDirectory('sluice-outgoing');
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const authority = new TestAuthority(directory);
  for (const name of ['old', 'new']) authority.certify(name);
  const store = authority.path('store.p12');
  copyFileSync(authority.path('old.p12'), store);
  const overrides = { listeners: 'SSL://:1', 'ssl.keystore.location': store, 'ssl.keystore.password': 'secret' };
  const config = loadBrokerConfig({ overrides });
  const subjectWith = (each: typeof config) =>
    new X509Certificate(String(interBrokerTls(each, 'SSL', disk).cert)).subject;

  assert.equal(interBrokerTls(config, 'SSL', disk), interBrokerTls(config, 'SSL', disk));
  copyFileSync(authority.path('new.p12'), store);
  assert.equal(subjectWith(config), 'CN=new');

  const perBroker = new Map([['listener.name.ssl.ssl.keystore.location', authority.path('old.p12')]]);
  assert.equal(subjectWith(config.withDynamic({ perBroker, clusterDefault: new Map() })), 'CN=old');
  rmSync(store);
  assert.throws(() => subjectWith(config), { code: 'KEY_STORE_UNREADABLE' });
});
