/** Runs a broker in this process until a signal stops it. */

import { systemClock } from '../../../../common/base/clock.ts';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { createLogger, type Logger, type LogLevel } from '../../../../common/base/logging/logger.ts';
import { allowFolding, loadIsal } from '../../../../common/records/crc32c.ts';
import { openFold } from '../../../../common/records/fold-crc.ts';
import { logDirectories } from '../../../../server/broker/log-options.ts';
import { createTopicsThrough } from '../../../../server/broker/membership/controller-requests.ts';
import { warnOfSocketBuffers } from '../../../../server/broker/socket-buffer-warnings.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { parseInitialTopics } from '../../../../server/config/container/initial-topics.ts';
import { controllerChoice, usesZooKeeper } from '../../../../server/config/controller-quorum.ts';
import { NodeHttp } from '../../../../server/node/http/node-http.ts';
import { metadataDirectory } from '../../../../server/node/identity/node-directories.ts';
import { type RunningNode, startNode } from '../../../../server/node/node.ts';
import { META_PROPERTIES_FILE } from '../../../../server/storage/formats.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { saveCodeCache } from '../../../../server/system/process/code-cache.ts';
import { limitGarbage } from '../../../../server/system/process/garbage-limit.ts';
import { openInstallation } from '../../../../server/system/process/installation.ts';
import { preloadLazyImports } from '../../../../server/system/process/lazy-imports.ts';
import { libc } from '../../../../server/system/process/libc.ts';
import { MIN_BROKER_BYTES, memoryLimits } from '../../../../server/system/process/memory-limits.ts';
import { mayLimitAddressSpace, openFileLimit } from '../../../../server/system/process/process-limits.ts';
import { ExitCode } from '../../exit-codes.ts';
import { keepPackage } from '../../keep-package.ts';
import { colours } from '../../output/colours.ts';
import { printMessage, reportError } from '../../output/output.ts';
import { isBundled } from '../../package-file.ts';
import { stateDirectory } from '../../state-directory.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { tuneV8ForBroker } from '../../tune-v8.ts';
import { BrokerConsole } from './broker-console.ts';
import { STOP_MESSAGE } from './broker-process.ts';
import { clientAddresses } from './cluster-listeners.ts';
import { type ConfigurationOptions, loadConfiguration } from './configuration.ts';
import { createInitialTopics } from './create-initial-topics.ts';
import { createIfDefaultDirectory } from './default-directory.ts';
import { processAgeMs, type ReadyBrokers, registryNote } from './ready-brokers.ts';

export interface RunBrokerOptions extends ConfigurationOptions {
  readonly logLevel: LogLevel;
  /** The number of brokers in the cluster, if the command starts several. */
  readonly brokers?: string;
}

export interface ForegroundBroker extends ReadyBrokers {
  readonly broker: RunningNode;
  /** Undefined if the broker has no HTTP listener. */
  consoleUrl(): Promise<string | undefined>;
  /** Samples the console's charts every second for the next minute, even if no page is open. */
  watchCharts(): Promise<void>;
  /** Resolves when the broker has stopped and everything is on disk. */
  stop(): Promise<void>;
}

/**
 * Resolves when the broker is ready. A signal ends the process, even during startup. `beforeStop` runs before the
 * broker stops.
 */
export async function runBroker(
  options: RunBrokerOptions,
  beforeStop: () => Promise<void> = () => Promise.resolve(),
): Promise<ForegroundBroker> {
  const config = loadConfiguration(options);
  const onFailure = (): void => {
    process.exitCode = ExitCode.FAILED;
    // A supervisor restarts the broker only if the process ends. The caller reports a failed start.
    void starting.then(
      () => exitAfter(stop),
      () => undefined,
    );
  };
  const logger = loggerOf(config, options);
  exitOnUncaughtException();
  keepPackage(logger);
  warnOfLowMemory(logger);
  warnOfSocketBuffers(config, logger);
  limitGarbage(systemClock);
  if (memoryLimits().isScarce) libc?.releaseFreedBlocks?.();
  // A node with data must survive a package upgrade at any time. A new node, as in a test, skips this to start faster.
  if (disk.exists(`${metadataDirectory(config)}/${META_PROPERTIES_FILE}`)) openInstallation();
  createIfDefaultDirectory(logDirectories(config)[0]!);
  const start = new AbortController();
  let webConsole: BrokerConsole | undefined;
  const http = new NodeHttp(config, logger, (status) => {
    webConsole = new BrokerConsole(status, config, logger);
    return webConsole;
  });
  const starting = startNode(
    { config, signal: start.signal },
    {
      logger,
      auditLogger: auditLoggerOf(options),
      onFailure,
      http,
      stateDirectory: stateDirectory(),
      ownsProcess: true,
    },
  );
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    start.abort();
    // Health checks must already fail while `beforeStop` runs.
    http.status.isStopping = true;
    stopping ??= starting.then(
      (broker) => beforeStop().then(() => broker.close()),
      // A broker that failed to start has closed everything. The caller of runBroker reports the failure.
      () => undefined,
    );
    return stopping;
  };
  const ignoreSignals = stopOnSignals(stop, () => {
    if (!followsOneController(config)) return;
    // The controller is exiting too, so this broker cannot hand over its partition leadership.
    void starting.then(
      (broker) => broker.skipHandOver(),
      () => undefined,
    );
  });
  const broker = await starting.catch(async (error: unknown) => {
    // After a signal, stopOnSignals ends the process.
    if (start.signal.aborted) await new Promise(() => undefined);
    ignoreSignals();
    throw error;
  });
  saveCodeCache();
  tuneV8ForBroker();
  if (isBundled()) preloadLazyImports(import.meta.dirname, systemClock);
  // Otherwise, the first burst of records would wait while the library is read from disk.
  if (!loadIsal() && !mayLimitAddressSpace(disk)) allowFolding(openFold);
  void libc?.growDescriptorTable(openFileLimit(disk));
  const topics = options.container === true ? parseInitialTopics(process.env) : [];
  if (typeof topics !== 'string' && topics.length > 0) {
    const createTopics = createTopicsThrough(http.status.services!.controllerGateway);
    await createInitialTopics(topics, { createTopics, logger, signal: start.signal });
  }
  return {
    ...describeReady(broker, config),
    broker,
    stop,
    consoleUrl: () => http.opened(),
    watchCharts: async () => webConsole?.watchCharts(),
  };
}

function describeReady(broker: RunningNode, config: BrokerConfig): ReadyBrokers {
  const addresses = broker.advertised.map(formatEndpoint).join(',');
  const { dataDirectories, schemaRegistryUrl } = broker;
  const readyMs = processAgeMs();
  const data = `data in ${dataDirectories.join(', ')}`;
  const isOnlyController = config.get('process.roles').join() === 'controller';
  const ports = [...new Set(broker.advertised.map(({ port }) => port))].join(', ');
  const role = isOnlyController
    ? `this controller serves brokers on port ${ports}`
    : `clients connect to ${clientAddresses(config, addresses)}`;
  const readyLine = `Sluice is ready after ${readyMs} ms: ${role}${registryNote(broker)} (${data})`;
  return { addresses, readyLine, readyMs, dataDirectories, schemaRegistryUrl };
}

function warnOfLowMemory(logger: Logger): void {
  const { totalBytes } = memoryLimits();
  if (totalBytes >= MIN_BROKER_BYTES) return;
  logger.warn('The memory limit is below the minimum for a broker, so the kernel may kill it under load', {
    limitBytes: totalBytes,
    minBytes: MIN_BROKER_BYTES,
    remedy: "Raise the container's memory limit, or run fewer brokers in it (docs/reference/limits.md).",
  });
}

/** Raising the log level must not disable the audit log. */
function auditLoggerOf({ logLevel }: RunBrokerOptions): Logger {
  return createLogger(logLevel === 'silent' ? 'silent' : 'info');
}

/** Several brokers write to the same terminal, so their log messages need the node id. */
function loggerOf(config: BrokerConfig, { brokers, logLevel }: RunBrokerOptions): Logger {
  const logger = createLogger(logLevel);
  const isInCluster = brokers !== undefined || process.send !== undefined;
  return isInCluster ? logger.with({ node: config.get('node.id') }) : logger;
}

/**
 * An uncaught exception is a bug, so the state of the process cannot be trusted any more. Acknowledged records are in the
 * log, and the next start recovers them.
 */
function exitOnUncaughtException(): void {
  process.on('uncaughtException', (error) => {
    printMessage(`${colours.red('fatal:')} ${error.stack ?? error.message}`);
    process.exit(ExitCode.DEFECT);
  });
}

/**
 * True if the broker depends on a single controller, which was then started by the same command. A quorum outlives the
 * command.
 */
function followsOneController(config: BrokerConfig): boolean {
  if (usesZooKeeper(config)) return false;
  const result = controllerChoice(config);
  return result.ok && result.choice.kind === 'other';
}

/**
 * Stops the broker and ends the process on a signal. If another process started this one, does the same when that process is
 * gone. Returns a function that removes the handlers.
 */
function stopOnSignals(stop: () => Promise<void>, onParentGone: () => void): () => void {
  const stopAndExit = (): void => exitAfter(stop);
  const onDisconnect = (): void => {
    printMessage('the process that started this broker has exited: stopping the broker');
    onParentGone();
    stopAndExit();
  };
  const ignoreSignals = onStopSignal(stopAndExit);
  // The parent may have ended while this program was still loading.
  if (process.send !== undefined && !process.connected) onDisconnect();
  else process.once('disconnect', onDisconnect);
  const onMessage = (message: unknown): void => {
    if (message === STOP_MESSAGE) stopAndExit();
  };
  process.on('message', onMessage);
  return () => {
    ignoreSignals();
    process.off('message', onMessage);
    process.off('disconnect', onDisconnect);
  };
}

function exitAfter(stop: () => Promise<void>): void {
  stop().then(
    () => process.exit(process.exitCode ?? ExitCode.OK),
    (error: unknown) => {
      reportError(error);
      process.exit(ExitCode.FAILED);
    },
  );
}
