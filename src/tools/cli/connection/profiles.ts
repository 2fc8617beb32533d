/** A profile is a named set of broker addresses and credentials. `sluice profile` stores all profiles in one file. */
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { decodeText } from '../../../server/system/files/text-decoding.ts';

export interface Profile {
  readonly brokers: string;
  /** Path of a file in the format of Kafka's client.properties. */
  readonly commandConfig?: string;
  /** Whether `brokers` came from that file, which could later be replaced by another cluster's file. */
  readonly hasBrokersOfFile?: boolean;
  /** Inline client.properties settings, used instead of a file. They may contain a password. */
  readonly security?: Readonly<Record<string, string>>;
}

/** Only the user may read the file, because of the passwords in it. */
const FILE_MODE = 0o600;

export interface Profiles {
  /** The name of the profile that commands use by default. */
  readonly current: string | null;
  readonly profiles: Readonly<Record<string, Profile>>;
}

type Environment = Readonly<Record<string, string | undefined>>;

export function profilesPath(environment: Environment = process.env): string {
  return join(environment['XDG_CONFIG_HOME'] || join(homedir(), '.config'), 'sluice', 'profiles.json');
}

/** Throws PROFILES_UNREADABLE. */
export function readProfiles(environment: Environment = process.env): Profiles {
  const path = profilesPath(environment);
  if (!disk.exists(path)) return { current: null, profiles: {} };
  try {
    const text = decodeText(disk.readFile(path));
    const { current = null, profiles = {} } = JSON.parse(text) as Partial<Profiles>;
    const isValid = Object.values(profiles).every(({ brokers }) => typeof brokers === 'string');
    if (!isValid) throw new Error('a profile has no brokers');
    return { current, profiles };
  } catch (error) {
    throw new SluiceError('PROFILES_UNREADABLE', `${path} cannot be read: ${messageOf(error)}`, {
      cause: error,
      remedy: 'Correct the file, or remove it and create the profiles again.',
    });
  }
}

export function writeProfiles(profiles: Profiles, environment: Environment = process.env): void {
  const path = profilesPath(environment);
  try {
    disk.makeDirectory(dirname(path));
    disk.replaceFile(path, Buffer.from(`${JSON.stringify(profiles, undefined, 2)}\n`), FILE_MODE);
  } catch (error) {
    throw new SluiceError('PROFILES_UNWRITABLE', `${path} cannot be written: ${messageOf(error)}`, {
      cause: error,
      remedy: 'Set XDG_CONFIG_HOME to a writable directory.',
    });
  }
}

/** Throws UNKNOWN_PROFILE. */
export function namedProfile(name: string, environment: Environment = process.env): Profile {
  const { profiles } = readProfiles(environment);
  const profile = Object.hasOwn(profiles, name) ? profiles[name] : undefined;
  if (profile !== undefined) return profile;
  const known = Object.keys(profiles);
  throw new SluiceError('UNKNOWN_PROFILE', `there is no profile ${name}`, {
    remedy:
      known.length === 0
        ? `Create it: sluice profile create ${name} --brokers HOST:PORT`
        : `Choose from ${known.join(', ')}, or create it: sluice profile create ${name} --brokers HOST:PORT`,
  });
}

function currentProfile(environment: Environment = process.env): Profile | undefined {
  const { current, profiles } = readProfiles(environment);
  return current !== null && Object.hasOwn(profiles, current) ? profiles[current] : undefined;
}

/**
 * The profile whose brokers a command uses. Its password must not be sent to other brokers, so this returns undefined
 * if the brokers come from elsewhere, unless --profile is given. Throws UNKNOWN_PROFILE, and INVALID_ARGUMENT inside
 * `sluice test-cluster`.
 */
export function selectedProfile(
  options: { readonly brokers?: string; readonly profile?: string },
  environment: Environment = process.env,
): Profile | undefined {
  if (options.profile !== undefined && environment['SLUICE_TEST_URL']) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      `--profile ${options.profile} would connect to a cluster other than the one started by sluice test-cluster`,
      {
        remedy: 'Remove --profile. To reach that cluster from a test, unset SLUICE_TEST_URL for this command.',
      },
    );
  }
  if (options.profile !== undefined) return namedProfile(options.profile, environment);
  if (options.brokers !== undefined || environment['SLUICE_BROKERS']) return undefined;
  const name = environment['SLUICE_PROFILE'];
  return name ? namedProfile(name, environment) : currentProfile(environment);
}
