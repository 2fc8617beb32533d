import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { TlsOptions } from 'node:tls';
import { hasOpenssl, TestAuthority } from '../../../../test/harness/security/certificates.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import type { Listener } from '../../connections/listener.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { ListenerCertificates } from './listener-certificates.ts';

test('a listener uses a new certificate within a minute, and keeps the old one if the new one is unreadable', {
  skip: !hasOpenssl && 'openssl is not installed',
}, (context) => {
  const directory = makeTemporaryDirectory('sluice-renewal');
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const authority = new TestAuthority(directory);
  for (const name of ['old', 'new']) authority.certify(name);
  const store = authority.path('store.p12');
  copyFileSync(authority.path('old.p12'), store);
  const overrides = { listeners: 'SSL://:1', 'ssl.keystore.location': store, 'ssl.keystore.password': 'secret' };
  const clock = new SimulatedClock();
  const dependencies = { clock, logger: silentLogger, fileSystem: disk };
  const certificates = new ListenerCertificates(loadBrokerConfig({ overrides }), dependencies);
  const used: TlsOptions[] = [];
  certificates.optionsFor({ listener: 'SSL', protocol: 'SSL' });
  for (const _address of ['127.0.0.1', '::1'])
    certificates.renewFor({ name: 'SSL', setTls: (options: TlsOptions) => used.push(options) } as unknown as Listener);
  clock.advance(60_000);
  assert.equal(used.length, 0, 'nothing has changed');
  copyFileSync(authority.path('new.p12'), store);
  clock.advance(60_000);
  const subjects = used.map(({ cert }) => new X509Certificate(cert as string).subject);
  assert.deepEqual(subjects, ['CN=new', 'CN=new'], 'at both addresses');
  writeFileSync(store, 'nonsense');
  clock.advance(60_000);
  assert.equal(used.length, 2);
  certificates.close();
});
