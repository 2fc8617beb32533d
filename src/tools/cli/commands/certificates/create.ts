/** `sluice certificates create` */
import { X509Certificate } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import { systemClock } from '../../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import {
  type CertificatePair,
  createAuthority,
  createCertificate,
  type NewCertificate,
  type Validity,
} from '../../../../common/security/tls/certificate-authority.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { makeSharedDirectory, writeNewFile } from '../../../../server/system/files/new-file.ts';
import type { JsonOptions } from '../../connection/connection-options.ts';
import { invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { printJson, printLine, printMessage } from '../../output/output.ts';

interface CreateCertificatesOptions extends JsonOptions {
  readonly dir: string;
  readonly host: readonly string[];
  readonly user: string;
  readonly days: string;
}

type Properties = Readonly<Record<string, string>>;

export const AUTHORITY = { certificate: 'ca.pem', key: 'ca.key' };
/** The common name of broker certificates. Clients may not use it. */
export const BROKER = 'broker';
const DAY_MS = 86_400_000;
/** These certificates encode dates with two-digit years, which only reach 2049. */
const MAX_DAYS = 7300;
const HOST = /^(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$|^[0-9a-fA-F:.]+$/;
const USER = /^[A-Za-z0-9_][A-Za-z0-9_.@-]*$/;
export const [FOR_ALL, FOR_OWNER] = [0o644, 0o600];

/** Creates the missing files. Files from an earlier run are kept, and the existing CA signs the new certificates. */
export function createCertificates(options: CreateCertificatesOptions): void {
  const { user, json } = options;
  const directory = resolve(options.dir);
  const validity = validityOf(options);
  const missing = missingCertificates(directory, options);
  const created: string[] = [];
  const write = (name: string, content: string, mode: number): void => {
    created.push(join(directory, name));
    writeNewFile(join(directory, name), content, mode);
  };
  try {
    makeSharedDirectory(directory);
    const authority = readAuthority(directory) ?? newAuthority(validity, write);
    for (const certificate of missing) {
      const { certificate: text, key } = createCertificate({ ...certificate, validity }, authority, systemRandom);
      write(`${certificate.name}.pem`, text + key, FOR_OWNER);
    }
  } catch (error) {
    if (error instanceof SluiceError) throw error;
    throw new SluiceError('OUTPUT_FAILED', `cannot create the certificates: ${messageOf(error)}`, { cause: error });
  }
  const [brokerOptions, clientProperties] = [brokerOptionsFor(directory), clientPropertiesFor(directory, user)];
  if (json) {
    printJson({ files: created, brokerOptions, clientProperties });
    return;
  }
  for (const path of created) printMessage(`created ${path}`);
  printProperties('server.properties, for a listener with the protocol SSL or SASL_SSL', brokerOptions);
  printLine('');
  printProperties('client.properties', clientProperties);
}

export function validityOf({ days }: { readonly days: string }): Validity {
  const count = wholeNumber('--days', days, 1);
  if (count > MAX_DAYS) throw invalidArgument('--days', days, `specify at most ${MAX_DAYS}`);
  const nowMs = systemClock.wallMs();
  // Start a day early, so that machines whose clock is behind accept the certificates, too.
  return { fromMs: nowMs - DAY_MS, untilMs: nowMs + count * DAY_MS };
}

/** Throws INVALID_ARGUMENT if an option requests a certificate that already exists. */
function missingCertificates(directory: string, { host: hosts, user }: CreateCertificatesOptions) {
  const wrong = hosts.find((host) => !HOST.test(host));
  if (wrong !== undefined) throw invalidArgument('--host', wrong, 'specify a host name or an address, without a port');
  if (!USER.test(user) || [BROKER, 'ca'].includes(user)) {
    throw invalidArgument(
      '--user',
      user,
      `choose a different name, using only letters, digits, dots, dashes and underscores`,
    );
  }
  const broker = { name: BROKER, hosts: [...new Set([...hosts, ...localNames()])] };
  const wanted: Omit<NewCertificate, 'validity'>[] = [broker, { name: user }];
  const exists = ({ name }: { readonly name: string }): boolean => disk.exists(join(directory, `${name}.pem`));
  const present = wanted.filter(exists);
  const clash =
    present.length === wanted.length ? present.at(-1) : hosts.length > 0 ? present.find(isBroker) : undefined;
  if (clash === undefined) return wanted.filter((each) => !exists(each));
  throw new SluiceError('INVALID_ARGUMENT', `${join(directory, `${clash.name}.pem`)} already exists`, {
    remedy: 'Choose another --dir or --user, or delete the file if no broker or client uses it.',
  });
}

const isBroker = ({ name }: { readonly name: string }): boolean => name === BROKER;

/** The host names and addresses at which clients can reach this machine. */
function localNames(): string[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((each) => each ?? [])
    .filter(({ address }) => !address.startsWith('fe80:'))
    .map(({ address }) => address);
  return ['localhost', '127.0.0.1', '::1', hostname(), ...addresses];
}

/** Returns undefined if the directory has no CA. */
function readAuthority(directory: string): CertificatePair | undefined {
  const [certificatePath, keyPath] = [join(directory, AUTHORITY.certificate), join(directory, AUTHORITY.key)];
  if (!disk.exists(certificatePath) && !disk.exists(keyPath)) return undefined;
  const authority = {
    certificate: disk.readFile(certificatePath).toString(),
    key: disk.readFile(keyPath).toString(),
  };
  const { subject, publicKey } = new X509Certificate(authority.certificate);
  if (publicKey.asymmetricKeyType === 'ec' && /^CN=[^\n]*$/.test(subject)) return authority;
  throw new SluiceError('INVALID_ARGUMENT', `${certificatePath} is not a CA that this command created`, {
    remedy: 'Choose another --dir.',
  });
}

function newAuthority(
  validity: Validity,
  write: (name: string, content: string, mode: number) => void,
): CertificatePair {
  const authority = createAuthority({ name: 'Sluice test authority', validity }, systemRandom);
  write(AUTHORITY.key, authority.key, FOR_OWNER);
  write(AUTHORITY.certificate, authority.certificate, FOR_ALL);
  return authority;
}

function brokerOptionsFor(directory: string): Properties {
  return {
    'ssl.keystore.location': propertyPath(directory, `${BROKER}.pem`),
    'ssl.truststore.location': propertyPath(directory, AUTHORITY.certificate),
  };
}

/** Java clients need the store types to read PEM files. */
function clientPropertiesFor(directory: string, user: string): Properties {
  return {
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': propertyPath(directory, AUTHORITY.certificate),
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': propertyPath(directory, `${user}.pem`),
  };
}

/** A backslash is an escape in properties files. Windows accepts slashes, too. */
function propertyPath(directory: string, file: string): string {
  return join(directory, file).replaceAll('\\', '/');
}

function printProperties(file: string, properties: Properties): void {
  printLine(`# ${file}`);
  for (const [name, value] of Object.entries(properties)) printLine(`${name}=${value}`);
}
