/**
 * Checks whether `sluice start --config` would succeed on this machine, by calling the same functions as startup in the
 * same order. The node may be running, on Sluice or Kafka, so nothing is locked or written and listeners briefly bind
 * to free ports.
 */
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { nodeTransport } from '../../../../common/network/transport.ts';
import { outgoingSecurity } from '../../../../server/broker/authentication/outgoing-security.ts';
import { checkSaslSettings } from '../../../../server/broker/authentication/sasl-settings.ts';
import { zooKeeperTls } from '../../../../server/broker/authentication/tls-settings.ts';
import { logDirectories } from '../../../../server/broker/log-options.ts';
import { openListeners } from '../../../../server/broker/open-listeners.ts';
import { endpointsOf } from '../../../../server/broker/served-endpoints.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { usesZooKeeper } from '../../../../server/config/controller-quorum.ts';
import {
  controllerListeners,
  type Endpoint,
  interBrokerListener,
  parseListeners,
} from '../../../../server/config/listeners.ts';
import { checkHttpStores } from '../../../../server/http/settings.ts';
import { brokerConfigsOf, type MetadataImage } from '../../../../server/metadata/image.ts';
import { metadataLogDirectory } from '../../../../server/metadata/quorums/metadata-log.ts';
import { checkAclsAreEnforced, checkDirectories, configurationChecks } from '../../../../server/node/check-start.ts';
import { BrokerStatus } from '../../../../server/node/http/broker-status.ts';
import { httpAddress } from '../../../../server/node/http/http-address.ts';
import { openHttpListener } from '../../../../server/node/http/routes.ts';
import { metadataDirectory } from '../../../../server/node/identity/node-directories.ts';
import { nodeIdOf } from '../../../../server/node/identity/node-settings.ts';
import { rejectOlderMetadata } from '../../../../server/node/identity/older-metadata.ts';
import { LiveConfig } from '../../../../server/node/live-config.ts';
import { newestBrokerEpoch, readCleanShutdown } from '../../../../server/storage/formats.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import type { Findings } from '../../../inspect/checks/findings.ts';
import { readMetadataLog } from '../../../repair/read-metadata-log.ts';
import { roleOf } from '../../../repair/replace-metadata-log.ts';
import { findLogs } from '../../../repair/stored-logs.ts';
import { stateDirectory } from '../../state-directory.ts';
import { loadConfiguration } from '../start/configuration.ts';
import { noteIgnored, START_REMEDY } from './migration-checks.ts';

const CHECK = 'migration-options';
const dependencies = {
  clock: systemClock,
  logger: silentLogger,
  transport: nodeTransport,
  fileSystem: disk,
  random: systemRandom,
};

/** Returns the configuration, unless its options are invalid. Throws SluiceError CONFIG_UNREADABLE. */
export async function checkConfigFile(path: string, findings: Findings): Promise<BrokerConfig | undefined> {
  let config: BrokerConfig;
  try {
    config = loadConfiguration({ config: path, set: [] });
  } catch (error) {
    for (const problem of asProblem(error).message.split('\n')) findings.error(CHECK, problem, START_REMEDY);
    return undefined;
  }
  noteIgnored(config.withoutEffect(), findings);
  const problems = await startupProblems(config);
  for (const { message, remedy } of problems)
    findings.error(CHECK, `Sluice does not start with ${path}: ${message}`, remedy ?? START_REMEDY);
  if (problems.length === 0) findings.ok(CHECK, `Sluice can use ${path}`);
  return config;
}

/** Unlike startup, this continues after a problem, so that the operator learns of all before stopping the node. */
async function startupProblems(config: BrokerConfig): Promise<SluiceError[]> {
  const problems: SluiceError[] = [];
  const attempt = async <Result>(check: () => Result | Promise<Result>): Promise<Result | undefined> => {
    try {
      return await check();
    } catch (error) {
      const problem = asProblem(error);
      // Several checks can meet the same cause.
      if (!problems.some(({ message }) => problem.message.endsWith(message))) problems.push(problem);
      return undefined;
    }
  };
  await attempt(() => checkHttpListener(config));
  for (const check of configurationChecks(config)) await attempt(check);
  const stored = await attempt(() => readStoredState(config));
  // A keystore may be a dynamic config, so the file alone could give false findings.
  if (stored === undefined) return problems;
  const { current, image } = stored;
  if (image !== undefined) await attempt(() => checkAclsAreEnforced(config, image));
  if (roleOf(config) === 'only')
    await attempt(() => checkSaslSettings(current, endpointsOf(controllerListeners(current))));
  for (const endpoint of endpointsOf(parseListeners(current))) await attempt(() => checkListener(current, endpoint));
  await attempt(() => checkOutgoingConnections(current));
  return problems;
}

function asProblem(error: unknown): SluiceError {
  if (!(error instanceof SluiceError) || error.code === 'CONFIG_UNREADABLE') throw error;
  return error;
}

/** Checks the directories, and applies the dynamic configs that are stored in them. */
async function readStoredState(
  config: BrokerConfig,
): Promise<{ readonly current: BrokerConfig; readonly image: MetadataImage | undefined }> {
  await checkDirectories(config, { ...dependencies, stateDirectory: stateDirectory() });
  const image = storedImage(config);
  if (image !== undefined && roleOf(config) === 'only') checkAgeOfMetadata(config, image);
  const live = new LiveConfig(config, nodeIdOf(config), dependencies);
  if (image !== undefined) live.apply(brokerConfigsOf(image, nodeIdOf(config)));
  await live.start();
  return { current: live.current, image };
}

async function checkHttpListener(config: BrokerConfig): Promise<void> {
  const address = httpAddress(config);
  if (address !== undefined) await checkHttpStores(config, disk);
  if (address?.isConfigured !== true) return;
  const listener = await openHttpListener({ ...address, port: 0 }, { ...dependencies, status: new BrokerStatus() });
  await listener.close();
}

/** Reading the log also detects metadata that is corrupt or too new. */
function storedImage(config: BrokerConfig): MetadataImage | undefined {
  if (usesZooKeeper(config)) return undefined;
  return readMetadataLog(metadataLogDirectory(metadataDirectory(config)), disk)?.image;
}

/** Only for a sole controller. Other nodes fetch newer metadata from the controllers. */
function checkAgeOfMetadata(config: BrokerConfig, image: MetadataImage): void {
  const paths = logDirectories(config).filter((path) => disk.exists(path));
  const logs = findLogs(paths, { onlyStrays: false }, disk).filter(({ isStray }) => !isStray);
  const stateOf = (path: string) => ({ path, online: true, previousBrokerEpoch: readCleanShutdown(path, disk) ?? -1 });
  const newestEpoch = (): number => newestBrokerEpoch(paths.map(stateOf), disk);
  rejectOlderMetadata(config, image, { brokerId: nodeIdOf(config), logs, newestEpoch });
}

/** Validates hosts, keystores, principal mapping rules and connection limits. */
async function checkListener(config: BrokerConfig, endpoint: Endpoint): Promise<void> {
  const endpoints = [{ ...endpoint, port: 0 }];
  const listeners = await openListeners({ config, endpoints, handler: () => 'close' }, dependencies);
  await listeners.close({ graceMs: 0 });
}

/** A single node makes no inter-node connections, so it can start without these settings. */
function checkOutgoingConnections(config: BrokerConfig): void {
  if (usesZooKeeper(config)) zooKeeperTls(config, disk);
  const role = roleOf(config);
  if (role === 'only') return;
  const listeners = [
    ...(role === 'zookeeper' ? [] : config.get('controller.listener.names').slice(0, 1)),
    ...(config.get('process.roles').includes('broker') ? [interBrokerListener(config)] : []),
  ];
  for (const listener of listeners) {
    outgoingSecurity(config, listener.toUpperCase(), { ...dependencies, tokenSources: new Map() });
  }
}
