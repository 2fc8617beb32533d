import { join, resolve } from 'node:path';
import { SluiceError } from '../../../../common/base/errors.ts';
import { splitList } from '../../../../common/base/text/split-list.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { containerSources, MOUNTED_FILES } from '../../../../server/config/container/container-sources.ts';
import {
  type BrokerConfigSources,
  loadBrokerConfig,
  readBrokerConfig,
} from '../../../../server/config/load-broker-config.ts';
import { decodeProperties } from '../../../../server/config/properties-file.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { isVolumeRoot } from '../../../../server/system/files/volume-root.ts';
import { containerEnvironment, containerPath } from '../../image/saved-variables.ts';
import { configAssignment, portNumber } from '../../input/arguments.ts';
import { unreadableFile } from '../../input/input-file.ts';
import { listenersForAdvertised, listenersWithFlags, openListener } from './listener-flags.ts';

export interface ConfigurationOptions {
  readonly config?: string;
  readonly host?: string;
  readonly port?: string;
  readonly dataDir?: string;
  readonly set: readonly string[];
  readonly container?: boolean;
}

/** Unlike Kafka's default, /tmp/kafka-logs, this directory survives a reboot. */
export const DEFAULT_DATA_DIRECTORY = 'sluice-data';

/** Combines the command-line options with the configuration file and the environment. */
export function loadConfiguration(options: ConfigurationOptions): BrokerConfig {
  const overrides: Record<string, string> = {};
  if (options.port !== undefined) portNumber(options.port);
  // resolve('') is the working directory: an unset variable in a script must not fill it with logs.
  if (options.dataDir === '') throw new SluiceError('INVALID_ARGUMENT', '--data-dir is empty: specify a directory');
  if (options.dataDir !== undefined) {
    rejectUnexpandedPath('--data-dir', options.dataDir);
    overrides['log.dirs'] = resolve(options.dataDir);
  }
  for (const assignment of options.set) {
    const [name, value] = configAssignment('--set', assignment);
    overrides[name] = value;
  }
  const sources = sourcesOf(options, overrides);
  const derived = listenersForAdvertised(readBrokerConfig({ ...sources, overrides }), options);
  if (derived !== undefined) overrides['listeners'] = derived;
  if (options.port !== undefined || options.host !== undefined) {
    overrides['listeners'] ??= listenersWithFlags(readBrokerConfig({ ...sources, overrides }), options);
  }
  const config = loadBrokerConfig({ ...sources, overrides });
  for (const name of [config.text('log.dirs') === null ? 'log.dir' : 'log.dirs', 'metadata.log.dir'])
    for (const path of splitList(config.text(name) ?? '')) rejectUnexpandedPath(name, path);
  const defaults: Record<string, string> = {};
  if (config.sourceOf('listeners') === 'default') defaults['listeners'] = openListener({});
  if (config.sourceOf('log.dirs') === 'default' && config.sourceOf('log.dir') === 'default') {
    defaults['log.dirs'] = resolve(DEFAULT_DATA_DIRECTORY);
  }
  return loadBrokerConfig({ ...sources, overrides: { ...defaults, ...overrides } });
}

const UNEXPANDED: Readonly<Record<string, string>> = {
  '"': 'quotes are not removed',
  "'": 'quotes are not removed',
  '~': '~ is not expanded',
  $: 'variables are not expanded',
};

/** The data would end up below the working directory, and not on its volume. A directory that exists may already hold data. */
function rejectUnexpandedPath(name: string, path: string): void {
  const cause = UNEXPANDED[path.charAt(0)];
  if (cause === undefined || disk.exists(resolve(path))) return;
  throw new SluiceError('INVALID_CONFIG', `${name}: ${path} would be created as ${resolve(path)}, because ${cause}`, {
    remedy: 'Specify an absolute path, without quotes, ~ or variables.',
  });
}

function sourcesOf(
  { config, container }: ConfigurationOptions,
  overrides: Readonly<Record<string, string>>,
): BrokerConfigSources {
  const root = containerPath('/');
  const mounted = container === true ? MOUNTED_FILES.map((path) => join(root, path)) : [];
  const path = config ?? mounted.find((each) => disk.exists(each));
  const sources = {
    environment: container === true ? containerEnvironment() : process.env,
    overrides,
    ...(path === undefined ? {} : { file: readConfigFile(path) }),
  };
  return container === true ? containerSources(sources, { root, fileSystem: disk, isVolumeRoot }) : sources;
}

export function readConfigFile(path: string): { readonly path: string; readonly text: string } {
  try {
    return { path, text: decodeProperties(disk.readFile(path), path) };
  } catch (error) {
    if (error instanceof SluiceError) throw error;
    throw unreadableFile(path, error, 'CONFIG_UNREADABLE');
  }
}
