import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { pbkdf2Sync, X509Certificate } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import * as fc from 'fast-check';
import { makeTemporaryDirectory } from '../../../server/system/files/temporary-directory.ts';
import { mapPrincipal, parseMappingRules } from './principal-mapping.ts';
import { readKeyStore, readTrustStore } from './stores.ts';

const directory = makeTemporaryDirectory('sluice-stores');
after(() => rmSync(directory, { recursive: true, force: true }));

function run(command: string, ...parameters: string[]): void {
  const { status, stderr, stdout } = spawnSync(command, parameters, { cwd: directory });
  assert.equal(status, 0, `${command}: ${stderr}${stdout}`);
}

const store = (name: string, password?: string) => {
  return { path: name, content: readFileSync(join(directory, name)), password };
};
const { status, stdout: opensslVersion } = spawnSync('openssl', ['version'], { encoding: 'utf8' });
const hasOpenssl = status === 0;
/** macOS has LibreSSL, and its GitHub runner has OpenSSL 1.1.1. */
const isLibreSsl = /^LibreSSL/.test(opensslVersion);
const isBeforeOpenssl3 = isLibreSsl || /^OpenSSL 1\./.test(opensslVersion);

describe('key and trust stores', { skip: !hasOpenssl && 'openssl is not installed' }, () => {
  before(() => {
    for (const [name, algorithm] of [
      ['ec', 'ec:P-256'],
      ['rsa', 'rsa:2048'],
    ] as const) {
      const [kind, size] = algorithm.split(':');
      const key = kind === 'ec' ? ['-newkey', 'ec', '-pkeyopt', `ec_paramgen_curve:${size}`] : ['-newkey', algorithm];
      run(
        'openssl',
        'req',
        '-x509',
        ...key,
        '-nodes',
        '-days',
        '2',
        '-subj',
        `/O=test/CN=${name}`,
        '-keyout',
        `${name}.key`,
        '-out',
        `${name}.crt`,
      );
      run(
        'openssl',
        'pkcs12',
        '-export',
        '-inkey',
        `${name}.key`,
        '-in',
        `${name}.crt`,
        '-out',
        `${name}.p12`,
        '-passout',
        'pass:secret',
      );
    }
    const both = ['ec', 'rsa']
      .map((name) => readFileSync(join(directory, `${name}.crt`), 'utf8'))
      .join('some text\r\n');
    writeFileSync(join(directory, 'both.pem'), both.replaceAll('\n', '\r\n'));
    run('openssl', 'pkcs12', '-export', '-nokeys', '-in', 'both.pem', '-out', 'trust.p12', '-passout', 'pass:secret');
    writeFileSync(join(directory, 'pair.pem'), `\uFEFF${readFileSync(join(directory, 'ec.key'), 'utf8')}${both}`);
  });

  it('yield the same certificates from PEM and PKCS12', () => {
    const names = (certificates: readonly string[]) =>
      certificates.map((pem) => new X509Certificate(pem).subject.split('\n').at(-1)).sort();
    assert.deepEqual(names(readTrustStore(store('both.pem'))), ['CN=ec', 'CN=rsa']);
    assert.deepEqual(names(readTrustStore(store('trust.p12', 'secret'))), ['CN=ec', 'CN=rsa']);
  });

  it('yield a key that Node can use', () => {
    createSecureContext(readKeyStore(store('pair.pem')));
    for (const name of ['ec.p12', 'rsa.p12']) createSecureContext(readKeyStore(store(name, 'secret')));
  });

  it('can be read with legacy encryption, with no encryption, and with any password', () => {
    // Before OpenSSL 3, legacy encryption is the default.
    const variants = [
      isBeforeOpenssl3 ? [] : ['-legacy'],
      ['-certpbe', 'NONE', '-keypbe', 'NONE'],
      ['-macalg', 'sha512'],
      [],
    ];
    variants.push(['-macalg', 'sha224'], ['-nomac'], ['-keypbe', 'PBE-SHA1-2DES', '-certpbe', 'aes-128-cbc']);
    if (!isLibreSsl) variants.push(['-macalg', 'sha3-256', '-keypbe', 'aria-256-cbc']);
    for (const [index, variant] of variants.entries()) {
      // LibreSSL does not encode a non-ASCII password as PKCS12 requires.
      for (const password of ['secret', '', ...(isLibreSsl ? [] : ['geheim-ä€'])]) {
        const name = index % 2 === 0 ? 'rsa' : 'ec';
        const pair = ['-inkey', `${name}.key`, '-in', `${name}.crt`];
        run('openssl', 'pkcs12', '-export', ...variant, ...pair, '-out', 'x.p12', '-passout', `pass:${password}`);
        const material = readKeyStore(store('x.p12', password));
        assert.equal(material.cert, readFileSync(join(directory, `${name}.crt`), 'utf8'), `${variant} ${password}`);
        createSecureContext(material);
      }
    }
  });

  it('with a high iteration count are read almost as fast as by OpenSSL', {
    skip: isBeforeOpenssl3 && 'needs OpenSSL 3 to set the count',
  }, () => {
    const pair = ['-inkey', 'ec.key', '-in', 'ec.crt', '-iter', '50000'];
    run('openssl', 'pkcs12', '-export', ...pair, '-out', 'slow.p12', '-passout', 'pass:secret');
    const cpuTime = (work: () => unknown): number => {
      const before = process.cpuUsage();
      work();
      const { user, system } = process.cpuUsage(before);
      return user + system;
    };
    const native = cpuTime(() => pbkdf2Sync('secret', 'salt', 150_000, 32, 'sha256'));
    assert.ok(cpuTime(() => readKeyStore(store('slow.p12', 'secret'))) < 25 * native);
  });

  it('are either read or cleanly rejected if a byte is corrupted', async () => {
    run(
      'openssl',
      'pkcs12',
      '-export',
      '-nomac',
      '-noiter',
      '-inkey',
      'ec.key',
      '-in',
      'ec.crt',
      '-out',
      'y.p12',
      '-passout',
      'pass:a',
    );
    const file = store('y.p12', 'a');
    const damage = (at: number, mask: number): void => {
      const content = Buffer.from(file.content);
      content[at]! ^= mask;
      try {
        readKeyStore({ ...file, content });
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'KEY_STORE_UNREADABLE', String(error));
      }
    };
    await fc.assert(fc.property(fc.nat(file.content.length - 1), fc.integer({ min: 1, max: 255 }), damage), {
      seed: 1,
    });
  });

  it('yield the newest certificate for a key', () => {
    run(
      'openssl',
      'req',
      '-new',
      '-x509',
      '-key',
      'ec.key',
      '-days',
      '9',
      '-subj',
      '/CN=renewed',
      '-out',
      'renewed.crt',
    );
    const pair = ['-inkey', 'ec.key', '-in', 'ec.crt', '-certfile', 'renewed.crt'];
    run('openssl', 'pkcs12', '-export', ...pair, '-out', 'renewed.p12', '-passout', 'pass:secret');
    assert.equal(new X509Certificate(readKeyStore(store('renewed.p12', 'secret')).cert).subject, 'CN=renewed');
  });

  it('report the cause if they cannot be read', () => {
    assert.throws(() => readTrustStore(store('trust.p12', 'wrong')), /trust\.p12: the password is wrong/);
    const java = { path: 'kafka.jks', content: Buffer.from('cececece00000002', 'hex'), password: 'x' };
    assert.throws(
      () => readTrustStore(java),
      ({ remedy }: { remedy: string }) => remedy.includes('keytool -importkeystore -srckeystore kafka.jks'),
    );
    assert.throws(() => readKeyStore({ ...java, content: Buffer.from('hello') }), /not a PEM, PKCS12 or JKS file/);
    assert.throws(() => readKeyStore(store('trust.p12', 'secret')), /no private key/);
    assert.throws(() => readTrustStore(store('ec.key')), /no certificate/);
    assert.throws(() => readTrustStore({ ...java, content: Buffer.from([0x30, 3, 2, 1, 1]) }), /damaged/);
  });
});

test('mapping rules work as in Kafka', () => {
  const map = (text: string, name: string) => {
    const rules = parseMappingRules(text);
    assert.ok(typeof rules !== 'string', String(rules));
    return mapPrincipal(rules, name);
  };
  const name = 'CN=Duke,OU=ServiceUsers,O=Org,C=US';
  assert.equal(map('DEFAULT', name), name);
  assert.equal(map('RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/', name), 'Duke');
  assert.equal(map('RULE:^CN=(.*?),OU=ServiceUsers.*$/$1@x/L, DEFAULT', name), 'duke@x');
  assert.equal(map('RULE:^CN=([^,]*),OU=Other.*$/$1/, RULE:^CN=([^,]*).*$/$1/U', name), 'DUKE');
  assert.equal(map('RULE:^OU=x$/a/', name), undefined);
  for (const text of ['RULE:a', 'X', 'RULE:(/a/', 'DEFAULT DEFAULT'])
    assert.equal(typeof parseMappingRules(text), 'string', text);
});
