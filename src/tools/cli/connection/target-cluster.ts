/**
 * Selects a command's cluster: its brokers and their TLS and SASL settings. A file or profile that has both supplies
 * both. Its credentials go to other brokers only if the command line says so, and conflicting sources are rejected.
 */
import { resolve } from 'node:path';
import { parseBootstrapServers } from '../../../client/base/bootstrap.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Environment } from '../../../server/config/config-providers.ts';
import { brokersIn, readClientProperties } from './client-file.ts';
import { clientSecurity, type Security } from './client-properties.ts';
import type { ClientProperties } from './client-settings.ts';
import { type Profile, selectedProfile } from './profiles.ts';

export interface TargetOptions {
  readonly brokers?: string;
  readonly profile?: string;
  /** Path of a file in the format of Kafka's client.properties. */
  readonly commandConfig?: string;
}

export interface TargetCluster extends Security {
  readonly bootstrapServers: string;
}

/** Brokers that the user specified outside a client properties file. */
interface Address {
  readonly source: '--brokers' | '--profile' | 'SLUICE_BROKERS' | 'SLUICE_PROFILE' | 'the current profile';
  readonly brokers: string;
  readonly profile?: Profile;
}

const DEFAULT_BROKERS = 'localhost:9092';
/** SLUICE_SSL_TRUSTSTORE_LOCATION is ssl.truststore.location. */
const VARIABLE = /^SLUICE_((?:SSL|SASL|SECURITY)_\w+)$/;

/** Throws INVALID_ARGUMENT if the sources conflict, or any error from `readClientProperties` and `clientSecurity`. */
export function targetCluster(options: TargetOptions, environment: Environment = process.env): TargetCluster {
  const address = addressOf(options, environment);
  if (options.commandConfig !== undefined) return targetOfOption(options.commandConfig, address, environment);
  const path = environment['SLUICE_COMMAND_CONFIG'];
  if (path && !(options.profile !== undefined && hasSecurity(address?.profile))) {
    return targetOfVariable(path, address, environment);
  }
  const bootstrapServers = address?.brokers ?? DEFAULT_BROKERS;
  if (hasSecurity(address?.profile)) return { bootstrapServers, ...securityOfProfile(address!.profile!, environment) };
  const variables = environmentProperties(environment);
  if (variables.size === 0) return { bootstrapServers };
  return targetAt(bootstrapServers, withDefaults(variables), 'the SLUICE_ variables', environment);
}

/** The client properties file from which `targetCluster` takes its settings, if any. */
export function clientFileOf(options: TargetOptions, environment: Environment = process.env): string | undefined {
  if (options.commandConfig !== undefined) return options.commandConfig;
  const profile = selectedProfile(options, environment);
  const path = environment['SLUICE_COMMAND_CONFIG'] || undefined;
  if (!hasSecurity(profile)) return path;
  const isOverridden =
    path !== undefined &&
    options.profile === undefined &&
    brokersIn(readClientProperties(path, environment), path) !== undefined;
  return isOverridden ? path : profile!.commandConfig;
}

function targetAt(
  brokers: string,
  properties: ClientProperties,
  origin: string,
  environment: Environment,
): TargetCluster {
  return { bootstrapServers: brokers, ...clientSecurity(properties, origin, environment, brokers) };
}

function addressOf(options: TargetOptions, environment: Environment): Address | undefined {
  const profile = selectedProfile(options, environment);
  if (options.brokers !== undefined) return { source: '--brokers', brokers: options.brokers, profile };
  if (profile === undefined) {
    const brokers = environment['SLUICE_BROKERS'];
    return brokers ? { source: 'SLUICE_BROKERS', brokers } : undefined;
  }
  const implied = environment['SLUICE_PROFILE'] ? 'SLUICE_PROFILE' : 'the current profile';
  return { source: options.profile === undefined ? implied : '--profile', brokers: profile.brokers, profile };
}

function targetOfOption(path: string, address: Address | undefined, environment: Environment): TargetCluster {
  const properties = readClientProperties(path, environment);
  // As in Kafka's tools, the option overrides the file.
  if (address?.source === '--brokers') return targetAt(address.brokers, properties, path, environment);
  const brokers = brokersIn(properties, path);
  if (brokers !== undefined) {
    if (address?.source !== 'the current profile') checkSameCluster(path, brokers, address);
    return targetAt(brokers, properties, path, environment);
  }
  const profile = address?.source === '--profile' ? undefined : address?.profile;
  if (hasSecurity(profile) && profile!.commandConfig !== resolve(path)) {
    const message = `${path} has no bootstrap.servers, and ${address!.source} (${profile!.brokers}) has other settings`;
    throw new SluiceError('INVALID_ARGUMENT', message, {
      remedy: 'Add bootstrap.servers to the file, or select the cluster with --brokers or --profile.',
    });
  }
  return targetAt(address?.brokers ?? DEFAULT_BROKERS, properties, path, environment);
}

function targetOfVariable(path: string, address: Address | undefined, environment: Environment): TargetCluster {
  const properties = readClientProperties(path, environment);
  const brokers = brokersIn(properties, path);
  if (brokers !== undefined && address?.source !== 'the current profile' && address?.source !== '--brokers') {
    checkSameCluster(`${path} (SLUICE_COMMAND_CONFIG)`, brokers, address);
  }
  if (brokers === undefined && hasSecurity(address?.profile)) {
    return { bootstrapServers: address!.brokers, ...securityOfProfile(address!.profile!, environment) };
  }
  const bootstrapServers = address?.source === '--brokers' ? address.brokers : (brokers ?? address?.brokers);
  return targetAt(bootstrapServers ?? DEFAULT_BROKERS, properties, path, environment);
}

/** Two lists with an address in common are the same cluster. */
function isSameCluster(one: string, other: string): boolean {
  const endpoints = (list: string): string[] => parseBootstrapServers(list.toLowerCase()).map(formatEndpoint);
  const named = endpoints(other);
  return endpoints(one).some((each) => named.includes(each));
}

function checkSameCluster(file: string, brokers: string, address: Address | undefined): void {
  if (address === undefined || isSameCluster(brokers, address.brokers)) return;
  throw new SluiceError(
    'INVALID_ARGUMENT',
    `${file} names the brokers ${brokers}, but ${address.source} names ${address.brokers}`,
    {
      remedy: 'Remove one of them. To use the file with other brokers, pass --brokers.',
    },
  );
}

function hasSecurity(profile: Profile | undefined): boolean {
  return profile?.commandConfig !== undefined || profile?.security !== undefined;
}

export function securityOfProfile(
  { commandConfig: path, security, brokers, hasBrokersOfFile }: Profile,
  environment: Environment = process.env,
): Security {
  if (path !== undefined) {
    const properties = readClientProperties(path, environment);
    const inFile = hasBrokersOfFile === true ? brokersIn(properties, path) : undefined;
    if (inFile !== undefined && !isSameCluster(inFile, brokers)) {
      throw new SluiceError(
        'INVALID_ARGUMENT',
        `${path} now names the brokers ${inFile}, but its profile names ${brokers}`,
        {
          remedy: `Create the profile again: sluice profile create NAME --command-config ${path}`,
        },
      );
    }
    return clientSecurity(properties, path, environment, brokers);
  }
  if (security === undefined) return {};
  return clientSecurity(withDefaults(new Map(Object.entries(security))), 'the profile', environment, brokers);
}

function environmentProperties(environment: Environment): ClientProperties {
  const entries = Object.entries(environment).flatMap(([variable, value]) => {
    const name = VARIABLE.exec(variable)?.[1];
    return name === undefined || !value ? [] : [[name.toLowerCase().replaceAll('_', '.'), value] as const];
  });
  return new Map(entries);
}

/**
 * The defaults protect the password: TLS encrypts the authentication exchange, and SCRAM does not reveal the password
 * to the broker.
 */
function withDefaults(properties: ClientProperties): ClientProperties {
  const usesSasl = properties.keys().some((name) => name.startsWith('sasl.'));
  const defaults = [
    ['security.protocol', usesSasl ? 'SASL_SSL' : 'SSL'],
    ['sasl.mechanism', properties.get('sasl.mechanisms') ?? 'SCRAM-SHA-256'],
  ] as const;
  return new Map([...defaults, ...properties]);
}
