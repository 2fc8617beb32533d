/**
 * Runs a cluster on this machine for `sluice start --brokers N`, one process per broker. This process runs the first broker,
 * which is also the controller. The cluster survives the loss of any other broker.
 */

import { systemClock } from '../../../../common/base/clock.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { shareMemory } from '../../../../server/system/process/memory-limits.ts';
import { printMessage } from '../../output/output.ts';
import { placeBrokerDirectory } from './broker-directory.ts';
import { type BrokerProcess, STOP_MESSAGE, startBrokerProcess, startCommand } from './broker-process.ts';
import {
  clientAddresses,
  controllerAddress,
  httpListenerOptions,
  httpPorts,
  listenerOptions,
  portDistance,
  registryListenerOptions,
} from './cluster-listeners.ts';
import { loadConfiguration } from './configuration.ts';
import { processAgeMs, registryNote } from './ready-brokers.ts';
import { type ForegroundBroker, type RunBrokerOptions, runBroker } from './run-broker.ts';

/** With three replicas and min.insync.replicas=2, producers can write while one broker is down. */
const REPLICATION_FACTOR = 3;
const STOP_TIMEOUT_MS = 20_000;

/** Resolves when all brokers are ready. */
export async function runCluster(count: number, options: RunBrokerOptions): Promise<ForegroundBroker> {
  shareMemory(count);
  const set = [...replicationDefaults(count, loadConfiguration(options)), ...options.set];
  const children: BrokerProcess[] = [];
  let isRunning = false;
  const stopChildren = async (): Promise<void> => {
    isRunning = false;
    await Promise.all(children.map(stopChild));
  };
  const config = loadConfiguration({ ...options, set });
  const [dataDirectory = ''] = config.get('log.dirs') ?? config.get('log.dir');
  const metadataDirectory = config.get('metadata.log.dir');
  const directoryOf = (first: string, brokerId: BrokerId): string => placeBrokerDirectory(first, brokerId, options);
  // An unusable directory must be rejected before the first broker starts.
  for (let index = 1; index < count; index++) {
    for (const each of [dataDirectory, metadataDirectory ?? dataDirectory])
      directoryOf(each, config.get('node.id') + index);
  }
  const first = await runBroker({ ...options, set }, stopChildren);
  const controller = controllerAddress(config, first.broker.advertised);
  const distance = portDistance(config, count);
  for (let index = 1; index < count; index++) {
    const brokerId = first.broker.brokerId + index;
    const overrides = [
      `node.id=${brokerId}`,
      ...listenerOptions(config, index * distance),
      `log.dirs=${directoryOf(dataDirectory, brokerId)}`,
      ...(metadataDirectory === null ? [] : [`metadata.log.dir=${directoryOf(metadataDirectory, brokerId)}`]),
      'process.roles=broker',
      `controller.quorum.voters=${first.broker.brokerId}@${controller}`,
      ...httpListenerOptions(config, index),
      ...registryListenerOptions(config, index, httpPorts(config, count, distance)),
    ];
    const child = startBrokerProcess(brokerId, [...set, ...overrides], options);
    void child.ended.then((reason) => {
      if (isRunning || child.process.exitCode !== 0)
        printMessage(`broker ${brokerId} (process ${child.process.pid}) ended with ${reason}`);
      // There is no automatic restart, because users stop brokers of this cluster to watch failover or to remove them.
      if (!isRunning) return;
      printMessage(`To start broker ${brokerId} again, run this command in ${process.cwd()}:`);
      printMessage(`  ${startCommand([...set, ...overrides], options)}`);
    });
    children.push(child);
  }
  const others = await Promise.all(children.map(({ ready }) => ready)).catch(async (error: unknown) => {
    await first.stop();
    throw error;
  });
  isRunning = true;
  const addresses = [first.addresses, ...others].join(',');
  const readyMs = processAgeMs();
  const dataDirectories = [dataDirectory, ...children.map(({ brokerId }) => directoryOf(dataDirectory, brokerId))];
  const data = `data in ${dataDirectory} and ${dataDirectories[1]!.replace(/\d+$/, 'N')}`;
  const warning = `Broker ${first.broker.brokerId} is the only controller: if it stops, the cluster stops.`;
  const readyLine = `${count} brokers are ready after ${readyMs} ms: clients connect to ${clientAddresses(config, addresses)}${registryNote(first)} (${data}). ${warning}`;
  return { ...first, addresses, readyLine, readyMs, dataDirectories };
}

/**
 * Covers only options that the user has not set, because the result overrides the configuration file and the
 * environment.
 */
export function replicationDefaults(count: number, config: BrokerConfig): string[] {
  const replicas = Math.min(count, REPLICATION_FACTOR);
  const defaults = {
    'default.replication.factor': replicas,
    'offsets.topic.replication.factor': replicas,
    // An explicit 1 would turn off the derived minimum ISR once other brokers join.
    ...(replicas === REPLICATION_FACTOR && { 'min.insync.replicas': 2 }),
  };
  return Object.entries(defaults).flatMap(([name, value]) =>
    config.hasExplicitValue(name) ? [] : [`${name}=${value}`],
  );
}

async function stopChild({ process: child, ended }: BrokerProcess): Promise<void> {
  // If sending fails, the process has ended.
  child.send(STOP_MESSAGE, () => undefined);
  const timer = systemClock.after(STOP_TIMEOUT_MS, () => void child.kill('SIGKILL'));
  await ended;
  timer.cancel();
}
