/** The initial SCRAM users of a new cluster. Without them, its nodes could not authenticate to each other. */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import {
  hash,
  isScramMechanism,
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  type ScramMechanism,
  saltPasswordSync,
  scramCode,
  scramKeys,
} from '../../../common/security/sasl/scram-keys.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { interBrokerListener } from '../../config/listeners.ts';
import { type ScramCredential, scramKey } from '../../metadata/security-image.ts';
import { scramCredentialsAt } from './outgoing-security.ts';

export interface FirstUser {
  readonly name: string;
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
  /** Default: a random one. */
  readonly salt: Buffer | undefined;
  /** A password, or a salted password. */
  readonly secret: string | Buffer;
}

const OPTION = 'sluice.initial.scram.credentials';
const MAX_USERS = 100;
const SALT_BYTES = 24;
const ENTRY = /\s*([\w-]+)=\[((?:"[^"]*"|[^"\]])*)\]\s*(?:;\s*|$)/y;
const FIELD = /\s*(name|password|salt|saltedpassword|iterations)=(?:"([^"]*)"\s*|([^",]*))(?:,|$)/y;
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;

/** The users in `sluice.initial.scram.credentials`, plus those that this node authenticates as. */
export function firstCredentials(config: BrokerConfig, random: Random): ScramCredential[] {
  const listeners = [...config.get('controller.listener.names').slice(0, 1), interBrokerListener(config)];
  const own = listeners.flatMap((listener): FirstUser[] => {
    const login = scramCredentialsAt(config, listener.toUpperCase());
    if (login === undefined) return [];
    const { username: name, password: secret, mechanism } = login;
    return [{ name, mechanism, iterations: MIN_ITERATIONS, salt: undefined, secret }];
  });
  const credentials = new Map<string, ScramCredential>();
  for (const { name, mechanism, iterations, salt: given, secret } of [...configuredUsers(config), ...own]) {
    const user = { name, mechanism: scramCode(mechanism) };
    if (credentials.has(scramKey(user))) continue;
    const salt = given ?? random.bytes(SALT_BYTES);
    const salted =
      typeof secret === 'string' ? saltPasswordSync(mechanism, { password: secret, salt, iterations }) : secret;
    credentials.set(scramKey(user), { ...user, salt, iterations, ...scramKeys(mechanism, salted) });
  }
  return [...credentials.values()];
}

/** Throws like `parseFirstUsers`. */
export function configuredUsers(config: BrokerConfig): FirstUser[] {
  return parseFirstUsers(config.get(OPTION) ?? '');
}

/**
 * Parses arguments of `kafka-storage format --add-scram`, separated by semicolons. Throws SluiceError INVALID_CONFIG, without
 * any secret.
 */
export function parseFirstUsers(text: string): FirstUser[] {
  const users: FirstUser[] = [];
  for (let at = 0; at < text.trimEnd().length; at = ENTRY.lastIndex) {
    ENTRY.lastIndex = at;
    const match = ENTRY.exec(text);
    const user = match === null ? 'is malformed' : userOf(match[1]!, match[2]!);
    if (typeof user === 'string') throw invalid(`entry ${users.length + 1} ${user}`);
    if (users.some(({ name, mechanism }) => name === user.name && mechanism === user.mechanism))
      throw invalid(`entry ${users.length + 1} is a duplicate user`);
    if (users.push(user) > MAX_USERS) throw invalid(`has more than ${MAX_USERS} users`);
  }
  return users;
}

/** Returns a description of the problem if the entry is invalid. */
function userOf(mechanism: string, text: string): FirstUser | string {
  if (!isScramMechanism(mechanism)) return 'must use SCRAM-SHA-256 or SCRAM-SHA-512';
  const fields = new Map<string, string>();
  for (let at = 0; at < text.length; at = FIELD.lastIndex) {
    FIELD.lastIndex = at;
    const match = FIELD.exec(text);
    if (match === null || fields.has(match[1]!)) return 'has an unknown or repeated field';
    fields.set(match[1]!, match[2] ?? match[3]!);
  }
  const [name, password, salt, salted] = ['name', 'password', 'salt', 'saltedpassword'].map((key) => fields.get(key));
  const iterations = Number(fields.get('iterations') ?? MIN_ITERATIONS);
  if (!name) return 'has no name';
  if (!Number.isInteger(iterations) || iterations < MIN_ITERATIONS || iterations > MAX_ITERATIONS)
    return `needs ${MIN_ITERATIONS} to ${MAX_ITERATIONS} iterations`;
  if (salt !== undefined && !BASE64.test(salt)) return 'has a salt that is not Base64';
  const user = { name, mechanism, iterations, salt: salt === undefined ? undefined : Buffer.from(salt, 'base64') };
  if (password && salted === undefined) return { ...user, secret: password };
  if (password !== undefined || salted === undefined || salt === undefined || !fields.has('iterations'))
    return 'needs either password, or salt, saltedpassword and iterations';
  const secret = Buffer.from(salted, 'base64');
  const fits = BASE64.test(salted) && secret.length === hash(mechanism, secret).length;
  return fits ? { ...user, secret } : `has a saltedpassword that is not a valid Base64 ${mechanism} value`;
}

function invalid(problem: string): SluiceError {
  return new SluiceError('INVALID_CONFIG', `${OPTION}: ${problem}`, {
    remedy: 'Write each user as SCRAM-SHA-256=[name=alice,password="secret"], and separate them with semicolons.',
  });
}
