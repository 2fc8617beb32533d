/** Reads the files that the AWS tools use: profiles, tokens and certificates. */
import { X509Certificate } from 'node:crypto';
import { messageOf } from '../../../common/base/errors.ts';
import { disk } from '../../system/files/disk.ts';
import { decodeText } from '../../system/files/text-decoding.ts';
import { storeMisconfigured } from '../object-store.ts';

export type Profiles = Map<string, Map<string, string>>;

const PEM_CERTIFICATE = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END [A-Z\d ]+-----/g;
/** The values in these files are ASCII, so a comment can be in any encoding. */
const ASCII_VALUES = { fatal: false };
const DER_SEQUENCE = 0x30;
const DER_LONG_LENGTH = 0x80;

/** A setting that is indented under `s3 =` is named `s3.NAME`. Values never appear in error messages. */
export function parseProfiles(bytes: Buffer): Profiles {
  const profiles: Profiles = new Map();
  let profile = new Map<string, string>();
  let parent: { readonly name: string; readonly indent: number } | undefined;
  for (const line of decodeText(bytes, ASCII_VALUES).split(/\r\n?|\n/)) {
    const section = /^\s*\[([^\]]*)\]/.exec(line)?.[1];
    const [, name, text] = /^\s*([\w.-]+)\s*[=:](.*)$/s.exec(line) ?? [];
    if (section !== undefined) {
      const title = section
        .replace(/["']/g, '')
        .trim()
        .replace(/\s+/g, ' ')
        .replace(/^profile /, '');
      profile = profiles.get(title) ?? new Map();
      profiles.set(title, profile);
      parent = undefined;
    } else if (name !== undefined && text !== undefined) {
      const [key, indent] = [name.toLowerCase(), line.search(/\S/)];
      // A secret may start with a comment character, and a command may contain one.
      const value = (key === 'credential_process' ? text : text.trim().replace(/\s[#;].*|^[#;]\s.*/s, '')).trim();
      if (parent !== undefined && indent <= parent.indent) parent = undefined;
      if (value !== '') profile.set(parent === undefined ? key : `${parent.name}.${key}`, value);
      else parent ??= { name: key, indent };
    }
  }
  return profiles;
}

export function readToken(path: string, what: string): string {
  const token = textOf(readFile(path, what), path).trim();
  if (/^[ -~]+$/.test(token)) return token;
  throw storeMisconfigured(
    `${path} does not contain ${what}`,
    'The file must contain only the token, on a single line.',
  );
}

/** Returns the certificates as PEM, because Node silently ignores other formats. */
export function readAuthorities(path: string): Buffer {
  const bytes = readFile(path, 'the certificates in AWS_CA_BUNDLE');
  const isDer = bytes[0] === DER_SEQUENCE && bytes[1]! >= DER_LONG_LENGTH;
  const blocks = (isDer ? '' : textOf(bytes, path))
    .match(PEM_CERTIFICATE)
    ?.map((block) => block.replace(/\s*[\r\n]\s*/g, '\n'));
  try {
    return Buffer.from((blocks ?? [bytes]).map((each) => new X509Certificate(each).toString()).join(''));
  } catch (cause) {
    const remedy = "Set AWS_CA_BUNDLE to a PEM file that contains the object store's CA certificate.";
    throw storeMisconfigured(`${path} contains ${blocks ? 'an invalid' : 'no'} certificate`, remedy, cause);
  }
}

function textOf(bytes: Buffer, path: string): string {
  try {
    return decodeText(bytes, ASCII_VALUES);
  } catch (cause) {
    throw storeMisconfigured(`${path}: ${messageOf(cause)}`, 'Save the file as UTF-8.', cause);
  }
}

function readFile(path: string, what: string): Buffer {
  try {
    return disk.readFile(path);
  } catch (error) {
    throw unreadable(path, what, error);
  }
}

export function unreadable(path: string, what: string, cause: unknown): Error {
  return storeMisconfigured(
    `cannot read ${what}: ${messageOf(cause)}`,
    `Make sure that ${path} is a file that this user can read.`,
    cause,
  );
}
