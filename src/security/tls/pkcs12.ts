/**
 * Reads PKCS12 files. Node's own reader is not used: it trusts the authorities in a key store, cannot read a store
 * without a key, and lacks the old encryption (RC2) that Java 8 and cert-manager write.
 */
import { createPrivateKey } from 'node:crypto';
import type Forge from 'node-forge';
import { loadPackage } from '../../base/load-package.ts';
import { bitString, sequence } from './der.ts';
import { certificatePem, type StoreEntries, WrongPassword } from './store-entries.ts';

/** Throws WrongPassword, or any error if the file is damaged. */
export function readPkcs12(content: Buffer, password: string): StoreEntries {
  // Loaded only for this, because it is large.
  const forge = loadPackage('node-forge') as typeof Forge;
  const toDer = (value: Forge.asn1.Asn1): Buffer => Buffer.from(forge.asn1.toDer(value).getBytes(), 'latin1');
  const bags = decrypt(forge, content, password).safeContents.flatMap(({ safeBags }) => safeBags);
  const isCertificate = ({ type }: Forge.pkcs12.Bag): boolean => type === forge.pki.oids['certBag'];
  // The library decodes RSA keys and their certificates, and leaves all others in `asn1`.
  const certificates = bags.filter(isCertificate).map(({ cert, asn1 }) => {
    if (cert === undefined || cert === null) return certificatePem(toDer(asn1));
    // `certificateToAsn1` may write the algorithm differently from its signed copy, which follows the serial number.
    const signed = (cert as unknown as { tbsCertificate: Forge.asn1.Asn1 }).tbsCertificate;
    const algorithm = (signed.value as Forge.asn1.Asn1[]).find(({ type }) => type === forge.asn1.Type.SEQUENCE)!;
    return certificatePem(sequence(toDer(signed), toDer(algorithm), bitString(Buffer.from(cert.signature, 'latin1'))));
  });
  const keys = bags
    .filter((bag) => !isCertificate(bag))
    .map(({ key, asn1 }) => {
      if (key !== undefined && key !== null) return createPrivateKey(forge.pki.privateKeyToPem(key));
      return createPrivateKey({ key: toDer(asn1), format: 'der', type: 'pkcs8' });
    });
  return { certificates, trusted: certificates, keys: () => keys };
}

function decrypt(forge: typeof Forge, content: Buffer, password: string): Forge.pkcs12.Pkcs12Pfx {
  const parse = (): Forge.asn1.Asn1 => forge.asn1.fromDer(content.toString('latin1'));
  try {
    return forge.pkcs12.pkcs12FromAsn1(parse(), false, password);
  } catch (error) {
    if (error instanceof Error && /MAC could not be verified/.test(error.message)) throw new WrongPassword();
    const bytes = Buffer.from(password).toString('latin1');
    if (bytes === password) throw error;
    // The checksum uses the password in UTF-16 and AES uses it in UTF-8, but the library gives both the same text. The
    // checksum was right, so the second attempt goes without it.
    const store = parse();
    store.value = (store.value as Forge.asn1.Asn1[]).slice(0, 2);
    return forge.pkcs12.pkcs12FromAsn1(store, false, bytes);
  }
}
