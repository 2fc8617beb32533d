/** The options of all commands that connect to a cluster. */
import { type Command, Option } from 'commander';
import type { ClusterOptions } from '../../../client/base/options.ts';
import { duration } from '../input/times.ts';
import { type TargetOptions, targetCluster } from './target-cluster.ts';

export interface ConnectionOptions extends TargetOptions {
  readonly timeout?: string;
}

export interface JsonOptions {
  readonly json: boolean;
}

export type ClientOptions = ConnectionOptions & JsonOptions;

export interface RegistryFlags extends ClientOptions {
  readonly registry?: string;
}

/** Shorter than the client's default, because a user waits while the command tries the next broker. */
const CONNECT_TIMEOUT_MS = 4000;

/** Adds --brokers, --profile, --command-config, --cluster-id, --timeout and --json. */
export function addClientOptions(command: Command): Command {
  return command
    .addOption(jsonOption())
    .optionsGroup('Connection:')
    .option('-b, --brokers <list>', 'bootstrap broker addresses, as HOST:PORT,...')
    .addOption(bootstrapServerOption())
    .option('--profile <profile>', 'use the brokers and credentials from this profile (see sluice profile)')
    .option(
      '--command-config <file>',
      'Kafka client properties file with broker, TLS, SASL and schema registry settings',
    )
    .option('--cluster-id <id>', 'fail unless the brokers belong to the cluster with this ID')
    .option('--timeout <duration>', 'timeout for each operation, such as 5s (default: 60s)')
    .optionsGroup('Options:');
}

/** Kafka's name for --brokers. */
export function bootstrapServerOption(): Option {
  return Object.assign(new Option('--bootstrap-server <list>').hideHelp(), { attributeName: () => 'brokers' });
}

export function jsonOption(): Option {
  return new Option('--json', 'print the result as JSON').default(false);
}

export function registryOption(): Option {
  return new Option(
    '--registry <url>',
    "schema registry URLs (default: SLUICE_REGISTRY, schema.registry.url in the client properties file, or the cluster's built-in registry)",
  );
}

export function clusterOptionsOf(options: ConnectionOptions, clientId: string): ClusterOptions {
  const target = targetCluster(options);
  if (options.timeout === undefined) {
    return { ...target, clientId, connectTimeoutMs: CONNECT_TIMEOUT_MS };
  }
  const timeoutMs = Math.max(1, duration('--timeout', options.timeout));
  return {
    ...target,
    clientId,
    connectTimeoutMs: Math.min(timeoutMs, CONNECT_TIMEOUT_MS),
    requestTimeoutMs: timeoutMs,
    operationTimeoutMs: timeoutMs,
  };
}

export type AddCommand = (usage: string, description: string) => Command;

/** Returns a function that adds subcommands with the client options. */
export function clientCommands(parent: Command): AddCommand {
  return (usage, description) => addClientOptions(parent.command(usage).description(description));
}
