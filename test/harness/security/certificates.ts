/** Certificates for tests, which openssl creates in a directory: `ca.crt`, and a key and certificate for each name. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const hasOpenssl = spawnSync('openssl', ['version']).status === 0;

export interface CertificateOptions {
  /** Default: `/CN=` and the name of the files. */
  readonly subject?: string;
  /** Default: the loopback interface. */
  readonly hosts?: readonly string[];
  /** In days from now. Defaults to yesterday, to tolerate clock skew. */
  readonly validFrom?: number;
  readonly validUntil?: number;
  /** RSA handshakes cost the server more CPU time than those with the default elliptic curve key. */
  readonly hasRsaKey?: boolean;
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
const NEW_RSA_KEY = ['-newkey', 'rsa:2048', '-nodes'];
/** The defaults of OpenSSL 3. Node cannot read the default of OpenSSL 1.1.1 and LibreSSL, which is RC2. */
const KEY_STORE_CIPHERS = ['-keypbe', 'aes-256-cbc', '-certpbe', 'aes-256-cbc', '-macalg', 'sha256'];
const LOOPBACK = ['localhost', '127.0.0.1'];
const SERIAL_BYTES = 15;
const DAY_MS = 86_400_000;

export class TestAuthority {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    writeFileSync(this.path('index.txt'), '');
    writeFileSync(this.path('ca.cnf'), settingsFor(directory));
    this.#request('ca', '/CN=authority');
    this.#sign('ca', {}, ['-selfsign', '-extensions', 'authority']);
  }

  path(file: string): string {
    return join(this.#directory, file);
  }

  /** Creates `NAME.key`, `NAME.crt`, and `NAME.p12` with the password `secret`. */
  certify(name: string, options: CertificateOptions | string = {}): void {
    const settings = typeof options === 'string' ? { subject: options } : options;
    const { subject = `/CN=${name}`, hosts = LOOPBACK } = settings;
    const names = hosts.map((host) => `${/^[\d.]+$/.test(host) ? 'IP' : 'DNS'}:${host}`);
    this.#request(name, subject, [
      ...(settings.hasRsaKey ? NEW_RSA_KEY : NEW_KEY),
      '-addext',
      `subjectAltName=${names}`,
    ]);
    this.#sign(name, settings, ['-cert', this.path('ca.crt')]);
    const pair = ['-inkey', this.path(`${name}.key`), '-in', this.path(`${name}.crt`)];
    openssl(
      'pkcs12',
      '-export',
      ...KEY_STORE_CIPHERS,
      ...pair,
      '-out',
      this.path(`${name}.p12`),
      '-passout',
      'pass:secret',
    );
  }

  #request(name: string, subject: string, more: readonly string[] = NEW_KEY): void {
    const files = ['-keyout', this.path(`${name}.key`), '-out', this.path(`${name}.csr`)];
    openssl('req', '-new', '-subj', subject, ...more, ...files);
  }

  #sign(name: string, { validFrom = -1, validUntil = 2 }: CertificateOptions, more: readonly string[]): void {
    // LibreSSL, the openssl of macOS, has no setting for random serial numbers.
    writeFileSync(this.path('serial.txt'), `01${randomBytes(SERIAL_BYTES).toString('hex')}\n`);
    const validity = ['-startdate', dateIn(validFrom), '-enddate', dateIn(validUntil)];
    const files = ['-in', this.path(`${name}.csr`), '-out', this.path(`${name}.crt`)];
    const authority = ['-config', this.path('ca.cnf'), '-keyfile', this.path('ca.key')];
    openssl('ca', '-batch', '-notext', ...authority, ...more, ...validity, ...files);
  }
}

/** In the format of openssl. */
function dateIn(days: number): string {
  return `${new Date(Date.now() + days * DAY_MS).toISOString().replace(/[-:T]|\.\d+/g, '')}`;
}

const settingsFor = (directory: string): string => `
[ca]
default_ca = settings
[settings]
database = ${directory}/index.txt
new_certs_dir = ${directory}
serial = ${directory}/serial.txt
default_md = sha256
unique_subject = no
preserve = yes
copy_extensions = copy
policy = any
x509_extensions = leaf
[any]
commonName = optional
# Only OpenSSL 3 adds these by default. They distinguish authorities that have the same name.
[leaf]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
[authority]
basicConstraints = critical, CA:true
# Python rejects an authority without this.
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
`;

function openssl(...parameters: string[]): void {
  const { status, stderr } = spawnSync('openssl', parameters);
  assert.equal(status, 0, stderr.toString());
}
