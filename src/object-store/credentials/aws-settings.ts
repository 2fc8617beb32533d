/** The variables and the profiles of AWS's tools. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { disk } from '../../base/disk.ts';
import { messageOf, systemErrorCode } from '../../base/errors.ts';
import { storeMisconfigured } from '../object-store.ts';

export type Environment = Readonly<Record<string, string | undefined>>;
export type Profile = ReadonlyMap<string, string>;

/** Each instance reads the files once, when it first needs them. */
export class AwsSettings {
  readonly env: Environment;
  #profiles: Map<string, Map<string, string>> | undefined;

  constructor(env: Environment) {
    this.env = env;
  }

  /** An empty variable counts as unset. */
  variable(name: string): string | undefined {
    return this.env[name]?.trim() || undefined;
  }

  get profileName(): string {
    return this.variable('AWS_PROFILE') ?? this.variable('AWS_DEFAULT_PROFILE') ?? 'default';
  }

  /** Only the default profile may be absent. */
  profile(name = this.profileName): Profile {
    this.#profiles ??= this.#readProfiles();
    const profile = this.#profiles.get(name);
    if (profile !== undefined || name === 'default') return profile ?? new Map();
    throw storeMisconfigured(
      `there is no AWS profile ${name}`,
      'Check AWS_PROFILE, ~/.aws/config and ~/.aws/credentials.',
    );
  }

  get region(): string | undefined {
    return this.variable('AWS_REGION') ?? this.variable('AWS_DEFAULT_REGION') ?? this.profile().get('region');
  }

  endpoint(service: 'S3' | 'STS'): string | undefined {
    if (this.variable('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS')?.toLowerCase() === 'true') return undefined;
    const variable = this.variable(`AWS_ENDPOINT_URL_${service}`) ?? this.variable('AWS_ENDPOINT_URL');
    if (variable !== undefined) return variable;
    const profile = this.profile();
    const services = this.#profiles?.get(`services ${profile.get('services')}`);
    return services?.get(`${service.toLowerCase()}.endpoint_url`) ?? profile.get('endpoint_url');
  }

  get authorities(): Buffer | undefined {
    const path = this.variable('AWS_CA_BUNDLE') ?? this.profile().get('ca_bundle');
    return path === undefined ? undefined : Buffer.from(readSettingFile(path, 'the certificates of AWS_CA_BUNDLE'));
  }

  #readProfiles(): Map<string, Map<string, string>> {
    const profiles = new Map<string, Map<string, string>>();
    // The file of credentials comes last, because its values win.
    for (const [variable, name] of [
      ['AWS_CONFIG_FILE', 'config'],
      ['AWS_SHARED_CREDENTIALS_FILE', 'credentials'],
    ] as const) {
      const path = (this.variable(variable) ?? join('~', '.aws', name)).replace(
        /^~(?=[/\\])/,
        () => this.variable('HOME') ?? homedir(),
      );
      try {
        parseProfiles(disk.readFile(path).toString(), profiles);
      } catch (error) {
        // A service often may not enter its home directory.
        const isOptional = systemErrorCode(error) === 'EACCES' && this.variable(variable) === undefined;
        if (!isOptional && !['ENOENT', 'ENOTDIR'].includes(systemErrorCode(error) ?? ''))
          throw unreadable(path, 'AWS profiles', error);
      }
    }
    return profiles;
  }
}

/** A setting that is indented below `s3 =` gets the name `s3.NAME`. */
function parseProfiles(text: string, profiles: Map<string, Map<string, string>>): void {
  let profile = new Map<string, string>();
  let parent: { readonly name: string; readonly indent: number } | undefined;
  for (const line of text.split('\n')) {
    const content = line.replace(/(^|\s)[#;].*/s, '').trim();
    const section = /^\[(.*)\]$/
      .exec(content)?.[1]
      ?.trim()
      .replace(/^profile\s+/, '')
      .replace(/^"(.*)"$/, '$1');
    const equals = content.indexOf('=');
    if (section !== undefined) {
      profile = profiles.get(section) ?? new Map();
      profiles.set(section, profile);
      parent = undefined;
    } else if (equals > 0) {
      const [name, value] = [content.slice(0, equals).trim().toLowerCase(), content.slice(equals + 1).trim()];
      const indent = line.search(/\S/);
      if (parent !== undefined && indent <= parent.indent) parent = undefined;
      if (value !== '') profile.set(parent === undefined ? name : `${parent.name}.${name}`, value);
      else parent ??= { name, indent };
    }
  }
}

export function readSettingFile(path: string, what: string): string {
  try {
    return disk.readFile(path).toString().trim();
  } catch (error) {
    throw unreadable(path, what, error);
  }
}

function unreadable(path: string, what: string, cause: unknown): Error {
  return storeMisconfigured(
    `cannot read ${what}: ${messageOf(cause)}`,
    `Make ${path} a file that this user may read.`,
    cause,
  );
}

/** The host of a service of AWS itself. */
export function awsHost(service: 's3' | 'sts', region: string): string {
  return `${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
}
