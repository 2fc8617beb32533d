/**
 * Key stores and trust stores in PEM and PKCS12. The format is detected from the content, because Java also accepts any
 * `ssl.keystore.type`. JKS is refused, and the error gives the command that converts it.
 */
import type Forge from 'node-forge';
import { SluiceError } from '../../base/errors.ts';
import { loadPackage } from '../../base/load-package.ts';

export interface StoreFile {
  readonly path: string;
  readonly content: Buffer;
  readonly password: string | undefined;
}

/** A private key and its certificate, as options of `node:tls`. */
export type KeyMaterial =
  | { readonly key: string; readonly cert: string; readonly passphrase: string | undefined }
  | { readonly pfx: Buffer; readonly passphrase: string | undefined };

const PEM_BEGIN = '-----BEGIN ';
const DER_SEQUENCE = 0x30;
/** The first bytes of JKS and JCEKS files. */
const JAVA_FORMATS = new Set([0xfeedfeed, 0xcececece]);

/** The certificate and private key in a file. Throws SluiceError KEY_STORE_UNREADABLE. */
export function readKeyStore({ path, content, password }: StoreFile, keyPassword = password): KeyMaterial {
  if (formatOf({ path, content, password }) === 'PKCS12') return { pfx: content, passphrase: password };
  const pem = content.toString();
  return { key: pem, cert: pem, passphrase: keyPassword };
}

/** The trusted certificates in a file, in PEM. Throws SluiceError KEY_STORE_UNREADABLE. */
export function readTrustStore(file: StoreFile): string[] {
  if (formatOf(file) === 'PEM') return splitCertificates(file.content.toString());
  const certificates = pkcs12Certificates(file);
  if (certificates.length === 0) throw unreadable(file.path, 'it contains no certificate');
  return certificates;
}

/** Throws for an unknown format. */
function formatOf({ path, content }: StoreFile): 'PEM' | 'PKCS12' {
  if (content.includes(PEM_BEGIN)) return 'PEM';
  if (content.length >= 4 && JAVA_FORMATS.has(content.readUInt32BE(0))) {
    throw new SluiceError('KEY_STORE_UNREADABLE', `${path} has the format JKS, which only Java reads`, {
      remedy: `Convert it: keytool -importkeystore -srckeystore ${path} -destkeystore ${path}.p12 -deststoretype PKCS12`,
    });
  }
  if (content[0] === DER_SEQUENCE) return 'PKCS12';
  throw unreadable(path, 'it is neither PEM nor PKCS12');
}

/** Splits a PEM text into its certificates. Text between them is ignored. */
export function splitCertificates(pem: string): string[] {
  return pem.match(/-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END (?:TRUSTED )?CERTIFICATE-----/g) ?? [];
}

/** Node reads PKCS12 files only if they have a private key, which a trust store does not have. */
function pkcs12Certificates({ path, content, password }: StoreFile): string[] {
  // Loaded only for this, because it is large.
  const forge = loadPackage('node-forge') as typeof Forge;
  try {
    const store = forge.pkcs12.pkcs12FromAsn1(forge.asn1.fromDer(content.toString('latin1')), false, password ?? '');
    const bags = store.getBags({ bagType: forge.pki.oids['certBag']! })[forge.pki.oids['certBag']!] ?? [];
    return bags.flatMap(({ cert, asn1 }) => {
      // The library decodes only certificates with RSA keys.
      const certificate = cert === undefined || cert === null ? asn1 : forge.pki.certificateToAsn1(cert);
      return certificate === undefined ? [] : [toPem(Buffer.from(forge.asn1.toDer(certificate).getBytes(), 'latin1'))];
    });
  } catch (error) {
    const isWrongPassword = error instanceof Error && /password|MAC/i.test(error.message);
    throw unreadable(
      path,
      isWrongPassword ? 'the password is wrong' : 'it is damaged, or encrypted in an unknown way',
      error,
    );
  }
}

function toPem(der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? [];
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n');
}

export function unreadable(path: string, reason: string, cause?: unknown): SluiceError {
  return new SluiceError('KEY_STORE_UNREADABLE', `cannot use ${path}: ${reason}`, {
    cause,
    remedy: 'Check the file and its password.',
  });
}
