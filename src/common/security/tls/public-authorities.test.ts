import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { systemRandom } from '../../base/random.ts';
import { createAuthority } from './certificate-authority.ts';

test('the CAs of NODE_EXTRA_CA_CERTS are added to the bundled ones, even with --use-openssl-ca', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'sluice-ca-'));
  const { certificate } = createAuthority({ name: 'company', validity: { fromMs: 0, untilMs: 1e12 } }, systemRandom);
  const path = join(directory.path, 'ca.pem');
  writeFileSync(path, certificate);
  const program = `import { publicAuthorities } from '${import.meta.resolve('./public-authorities.ts')}';
    console.log(JSON.stringify(publicAuthorities()));`;
  const options = { env: { ...process.env, NODE_OPTIONS: '', NODE_EXTRA_CA_CERTS: path }, encoding: 'utf8' } as const;
  const found = JSON.parse(execFileSync(process.execPath, ['--use-openssl-ca', '--eval', program], options));
  assert.deepEqual(found.slice(0, -1), rootCertificates);
  assert.equal(found.at(-1).trim(), certificate.trim());
});

test("the system's CAs are trusted only with NODE_USE_SYSTEM_CA", {
  skip: process.platform !== 'linux' && 'only Linux reads SSL_CERT_FILE',
}, () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'sluice-ca-'));
  const { certificate } = createAuthority({ name: 'company', validity: { fromMs: 0, untilMs: 1e12 } }, systemRandom);
  const path = join(directory.path, 'ca.pem');
  writeFileSync(path, certificate);
  const program = `import { publicAuthorities } from '${import.meta.resolve('./public-authorities.ts')}';
    console.log(publicAuthorities().join(''));`;
  const isTrusted = (NODE_USE_SYSTEM_CA: string | undefined) => {
    const env = { SSL_CERT_FILE: path, SSL_CERT_DIR: directory.path, NODE_USE_SYSTEM_CA };
    return execFileSync(process.execPath, ['--eval', program], { env, encoding: 'utf8' }).includes(certificate.trim());
  };
  assert.deepEqual([isTrusted('1'), isTrusted(undefined)], [true, false]);
});
