/** Chooses the TLS and SASL settings of a command: those of a file, a profile or the environment. */
import type { ClusterOptions } from '../../client/options.ts';
import { type ClientProperties, clientSecurity, readClientProperties } from './client-properties.ts';
import { type Profile, selectedProfile } from './profiles.ts';

type Security = Pick<ClusterOptions, 'tls' | 'sasl'>;
type Environment = Readonly<Record<string, string | undefined>>;

interface SecurityOptions {
  readonly brokers?: string;
  readonly profile?: string;
  readonly commandConfig?: string;
}

/** SLUICE_SSL_TRUSTSTORE_LOCATION is ssl.truststore.location. */
const VARIABLE = /^SLUICE_((?:SSL|SASL|SECURITY)_\w+)$/;

/**
 * The settings of --command-config, or else those of the profile, or else those in the environment. Throws like
 * `readClientProperties` and `clientSecurity`.
 */
export function securityOf(options: SecurityOptions, environment: Environment = process.env): Security {
  if (options.commandConfig !== undefined) return securityInFile(options.commandConfig);
  const profile = selectedProfile(options, environment);
  const ofProfile = profile === undefined ? undefined : securityOfProfile(profile);
  if (ofProfile !== undefined) return ofProfile;
  if (environment['SLUICE_COMMAND_CONFIG']) return securityInFile(environment['SLUICE_COMMAND_CONFIG']);
  const variables = environmentProperties(environment);
  return variables.size === 0 ? {} : clientSecurity(withDefaults(variables), 'the SLUICE_ variables');
}

function securityInFile(path: string): Security {
  return clientSecurity(readClientProperties(path), path);
}

/** Undefined if the profile has no such settings. */
export function securityOfProfile({ commandConfig, security }: Profile): Security | undefined {
  if (commandConfig !== undefined) return securityInFile(commandConfig);
  if (security === undefined) return undefined;
  return clientSecurity(withDefaults(new Map(Object.entries(security))), 'the profile');
}

function environmentProperties(environment: Environment): ClientProperties {
  const entries = Object.entries(environment).flatMap(([variable, value]) => {
    const name = VARIABLE.exec(variable)?.[1];
    return name === undefined || !value ? [] : [[name.toLowerCase().replaceAll('_', '.'), value] as const];
  });
  return new Map(entries);
}

/** The defaults protect the password: TLS encrypts the login, and SCRAM does not reveal the password to the broker. */
function withDefaults(properties: ClientProperties): ClientProperties {
  const usesSasl = [...properties.keys()].some((name) => name.startsWith('sasl.'));
  const defaults = [
    ['security.protocol', usesSasl ? 'SASL_SSL' : 'SSL'],
    ['sasl.mechanism', 'SCRAM-SHA-256'],
  ] as const;
  return new Map([...defaults, ...properties]);
}
