import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { hasOpenssl, TestAuthority } from '../../../../test/harness/security/certificates.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { interBrokerTls, listenerTls } from './tls-settings.ts';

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

test('a listener needs a truststore exactly if it asks for client certificates', {
  skip: !hasOpenssl && 'openssl is not installed',
}, (context) => {
  const directory = makeTemporaryDirectory('sluice-truststore');
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const authority = new TestAuthority(directory);
  authority.certify('node');
  const key = { 'ssl.keystore.location': authority.path('node.p12'), 'ssl.keystore.password': 'secret' };
  const asks = (protocol: 'SSL' | 'SASL_SSL', more: Record<string, string>) => {
    const config = loadBrokerConfig({ overrides: { listeners: `${protocol}://:1`, ...key, ...more } });
    return listenerTls(config, { listener: protocol, protocol }, disk).requestCert;
  };
  const required = { 'ssl.client.auth': 'required' };
  const ca = authority.path('ca.crt');

  assert.throws(() => asks('SSL', required), /any public CA/);
  assert.throws(() => asks('SSL', { 'ssl.client.auth': 'requested' }), /any public CA/);
  assert.throws(() => asks('SSL', { ...required, 'ssl.truststore.location': '' }), /any public CA/);
  assert.throws(() => asks('SASL_SSL', { 'listener.name.sasl_ssl.ssl.client.auth': 'required' }), /any public CA/);
  assert.equal(asks('SASL_SSL', required), false);
  assert.equal(asks('SSL', { ...required, 'listener.name.ssl.ssl.client.auth': 'none' }), false);
  assert.equal(asks('SSL', { ...required, 'listener.name.ssl.ssl.truststore.location': ca }), true);
  assert.equal(asks('SSL', { ...required, 'ssl.truststore.certificates': readFileSync(ca, 'utf8') }), true);
});
