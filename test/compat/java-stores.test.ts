/** Key stores and trust stores that Java's keytool wrote. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import * as fc from 'fast-check';
import { readKeyStore, readTrustStore } from '../../src/common/security/tls/stores.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../harness/security/certificates.ts';

const PASSWORD = 'store-secret';
const directory = makeTemporaryDirectory('sluice-java-stores');
after(() => rmSync(directory, { recursive: true, force: true }));
const authority = new TestAuthority(directory);

const keytool = (line: string): string =>
  String(execFileSync('keytool', line.split(' '), { cwd: directory, stdio: 'pipe' }));
const store = (path: string, password?: string) => ({ path, content: readFileSync(authority.path(path)), password });
const ca = readFileSync(authority.path('ca.crt'), 'utf8');

for (const [type, algorithm, keyPassword] of [
  ['JKS', 'RSA', 'key-secret'],
  ['JKS', 'EC -groupname secp256r1', PASSWORD],
  ['PKCS12', 'RSA', PASSWORD],
] as const) {
  test(`a ${type} store with an ${algorithm} key and a CA certificate works as a key store and as a trust store`, () => {
    const name = `${type}-${algorithm.slice(0, 2)}`;
    const where = `-keystore ${name} -storetype ${type} -storepass ${PASSWORD}`;
    keytool(`-importcert -noprompt -alias authority -file ca.crt ${where}`);
    keytool(`-genkeypair -alias own -dname CN=own -keyalg ${algorithm} -keypass ${keyPassword} ${where}`);
    const own = keytool(`-exportcert -rfc -alias own ${where}`).replaceAll('\r', '');
    const material = readKeyStore(store(name, PASSWORD), keyPassword);
    assert.equal(material.cert, own);
    createSecureContext(material);
    assert.deepEqual(readTrustStore(store(name, PASSWORD)).sort(), [ca, own].sort());
    assert.throws(() => readTrustStore(store(name, 'wrong')), /the password is wrong/);
  });
}

test('a JKS store needs a password for its keys, but not for its certificates', () => {
  assert.throws(() => readKeyStore(store('JKS-RS', PASSWORD)), /the key password \(ssl.key.password\) is wrong/);
  assert.equal(readTrustStore(store('JKS-RS')).length, 2);
});

test('a corrupt or truncated JKS file is rejected', async () => {
  const file = store('JKS-EC', PASSWORD);
  const damage = (at: number, mask: number): void => {
    const changed = Buffer.from(file.content);
    changed[at]! ^= mask;
    for (const content of [changed, file.content.subarray(0, at)]) {
      assert.throws(() => readKeyStore({ ...file, content }), { code: 'KEY_STORE_UNREADABLE' });
    }
  };
  await fc.assert(fc.property(fc.nat(file.content.length - 1), fc.integer({ min: 1, max: 255 }), damage), { seed: 1 });
});
