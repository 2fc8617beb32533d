/**
 * Derives the configuration of every broker on a host from a single configuration, for `sluice start --brokers auto`.
 * The first broker uses it unchanged. The others get different IDs, ports and directories, and are never controllers.
 *
 * The result depends only on the configuration and the broker's position, so each broker finds its data again after a
 * restart.
 */
import { hostname } from 'node:os';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { logDirectories } from '../../../../server/broker/log-options.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { controllerChoice, usesZooKeeper } from '../../../../server/config/controller-quorum.ts';
import { advertisedListeners, parseListeners } from '../../../../server/config/listeners.ts';
import { nodeDirectories } from '../../../../server/node/identity/node-directories.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { brokerDirectory, placeBrokerDirectory } from './broker-directory.ts';
import {
  controllerAddress,
  httpListenerOptions,
  listenerOptions,
  portDistance,
  registryListenerOptions,
} from './cluster-listeners.ts';

/** The difference between the ids of consecutive brokers on a host. The configured `node.id` must be lower. */
const ID_DISTANCE = 1000;
const PORT_STEP = 10;
/** Ports are always laid out for this many brokers, so that they do not change with the number of cores. */
const MAX_BROKERS = 64;

export interface BrokerOfHost {
  readonly brokerId: BrokerId;
  readonly dataDirectories: readonly string[];
  /** Options in the form of --set. */
  readonly set: readonly string[];
}

/** One broker per core, plus any brokers that have data from an earlier run with more cores. */
export function brokersOfHost(config: BrokerConfig, cores: number): BrokerOfHost[] {
  check(config);
  const all = Array.from({ length: MAX_BROKERS }, (_, index) => brokerAt(config, index));
  const last = all.findLastIndex(({ dataDirectories }, index) => {
    return index < cores || dataDirectories.some((directory) => disk.exists(directory));
  });
  for (const { brokerId } of all.slice(1, last + 1)) {
    for (const directory of nodeDirectories(config)) placeBrokerDirectory(directory, brokerId);
  }
  return all.slice(0, last + 1);
}

function brokerAt(config: BrokerConfig, index: number): BrokerOfHost {
  const firstId = config.get('node.id');
  const brokerId = firstId + index * ID_DISTANCE;
  const own = (directory: string): string => (index === 0 ? directory : brokerDirectory(directory, brokerId));
  const dataDirectories = logDirectories(config).map(own);
  const placement = 'sluice.one.replica.per.host.enable=true';
  const directories = `log.dirs=${dataDirectories.join(',')}`;
  if (index === 0)
    return { brokerId, dataDirectories, set: [placement, `listeners=${config.text('listeners')}`, directories] };
  const distance = index * portDistance(config, MAX_BROKERS, PORT_STEP);
  const metadataDirectory = config.get('metadata.log.dir');
  const set = [
    placement,
    `node.id=${brokerId}`,
    `broker.id=${brokerId}`,
    ...listenerOptions(config, distance),
    ...httpListenerOptions(config, distance),
    ...registryListenerOptions(config, distance),
    directories,
    ...(metadataDirectory === null ? [] : [`metadata.log.dir=${own(metadataDirectory)}`]),
    'process.roles=broker',
    ...controllerOptions(config),
  ];
  return { brokerId, dataDirectories, set };
}

/** If the first broker is the only controller, the others follow it. Otherwise they find the controllers as the first one does. */
function controllerOptions(config: BrokerConfig): string[] {
  if (usesZooKeeper(config)) return [];
  const result = controllerChoice(config);
  if (!result.ok || result.choice.kind !== 'self') return [];
  const advertised = advertisedListeners(config, hostname());
  if (!advertised.ok) return [];
  return [`controller.quorum.voters=${config.get('node.id')}@${controllerAddress(config, advertised.endpoints)}`];
}

/** Rejects a configuration that cannot serve as a template for the other brokers. */
function check(config: BrokerConfig): void {
  const reject = (message: string, remedy: string): never => {
    throw new SluiceError('INVALID_CONFIG', `--brokers auto: ${message}`, { remedy });
  };
  if (!config.get('process.roles').includes('broker')) {
    reject('this node is only a controller', 'Start it without --brokers.');
  }
  const nodeId = config.get('node.id');
  if (nodeId >= ID_DISTANCE) {
    reject(
      `node.id=${nodeId} is too high`,
      `Use an ID below ${ID_DISTANCE}: the brokers get this ID plus 0, 1000, 2000, ...`,
    );
  }
  const listeners = parseListeners(config);
  if (listeners.ok && listeners.endpoints.some(({ port }) => port === 0)) {
    reject(
      'port 0 selects a different port at every startup',
      'Choose a fixed port, because the brokers must find each other again.',
    );
  }
  for (const directory of logDirectories(config)) {
    const localClusterDirectory = brokerDirectory(directory, nodeId + 1);
    if (disk.exists(localClusterDirectory)) {
      const remedy = 'Start it with the same value of --brokers, or choose another directory.';
      reject(`${localClusterDirectory} belongs to a cluster that was started with --brokers and a number`, remedy);
    }
  }
}
