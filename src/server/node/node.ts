/** A cluster node: joins the quorum, starts its roles, and shuts everything down in reverse order. */

import { type Clock, systemClock, unmovedClock } from '../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import { limitLines } from '../../common/base/logging/limited-logger.ts';
import { type Logger, loggingAs } from '../../common/base/logging/logger.ts';
import { type Random, systemRandom } from '../../common/base/random.ts';
import { openLoopProbe } from '../../common/base/scheduling/event-loop.ts';
import { LongTurns } from '../../common/base/scheduling/long-turns.ts';
import type { BrokerId, ProducerId } from '../../common/base/units.ts';
import { nodeTransport, type Transport } from '../../common/network/transport.ts';
import { AuditLog } from '../broker/audit/audit-log.ts';
import { auditOutput } from '../broker/audit/audit-output.ts';
import { logDirectories } from '../broker/log-options.ts';
import { createClusterNodes } from '../broker/membership/cluster-nodes.ts';
import type { RequestInterceptor } from '../broker/requests/dispatch.ts';
import type { BrokerServices } from '../broker/services.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Endpoint } from '../config/listeners.ts';
import { brokerConfigsOf, emptyImage, type MetadataImage } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import { enabledWhen, type FileThreads } from '../system/file-threads/file-call.ts';
import { SharedFrames, standaloneFrameSizes } from '../system/file-threads/shared-frames.ts';
import { workerFileThreads } from '../system/file-threads/worker-file-threads.ts';
import { startWriteThread } from '../system/file-threads/worker-write-thread.ts';
import type { StartWriteThread } from '../system/file-threads/write-thread.ts';
import { disk } from '../system/files/disk.ts';
import { windowsFiles } from '../system/files/windows-files.ts';
import { Rejections } from '../system/rejections.ts';
import { BrokerRole } from './broker-role.ts';
import { checkAclsAreEnforced, checkConfiguration } from './check-start.ts';
import { ControllerRole } from './controller-role.ts';
import { createLogManager } from './create-log-manager.ts';
import { createServices } from './create-services.ts';
import type { StartedNode } from './http/broker-status.ts';
import type { NodeHttp } from './http/node-http.ts';
import { MountGuard } from './identity/mount-guard.ts';
import { NodeDirectories } from './identity/node-directories.ts';
import { nodeIdOf } from './identity/node-settings.ts';
import { isStartCancelled, Lifecycle, startCancelled } from './lifecycle.ts';
import { refreshAddresses } from './links.ts';
import { LiveConfig } from './live-config.ts';
import { applyMinInSync } from './min-in-sync.ts';
import type { NodeContext } from './node-context.ts';
import { createQuorum } from './quorum/create-quorum.ts';
import { logBrokerStart } from './start-messages.ts';

export interface NodeDependencies {
  readonly logger: Logger;
  /** Gets the audit log at level info, unless that is a file. Default: `logger`. */
  readonly auditLogger?: Logger;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly fileSystem?: FileSystem;
  /** For the files of `fileSystem`. Default: worker threads with the default file system, otherwise none. */
  readonly startWriteThread?: StartWriteThread | undefined;
  /** Same default as `startWriteThread`. */
  readonly fileThreads?: FileThreads | undefined;
  /** Whether other threads see the files of `fileSystem`. Default: only with the default file system. */
  readonly hasRealDisk?: boolean;
  /** The lowest id that the controller gives to producers. Default: 0. */
  readonly firstProducerId?: ProducerId;
  /** See `MountGuardDependencies`. */
  readonly stateDirectory?: string | undefined;
  readonly transport?: Transport;
  /** Default: the configured object store. */
  readonly openObjectStore?: NodeContext['openObjectStore'];
  /** Called when the node stops because of an error. */
  readonly onFailure?: (error: Error) => void;
  /** See `RequestInterceptor`. Default: none. */
  readonly interceptor?: RequestInterceptor;
  /** Called before the node joins its quorum. The simulation checks invariants of the services. */
  readonly onServices?: (services: BrokerServices) => void;
  /** Whether the node has the event loop to itself. Only such a node uses `SharedFrames`. Default: false. */
  readonly ownsProcess?: boolean;
  /** Default: nothing is served over HTTP. */
  readonly http?: NodeHttp | undefined;
}

export interface RunningNode extends StartedNode {
  readonly brokerId: BrokerId;
  readonly clusterId: string;
  /** Undefined if the node serves no schema registry. */
  readonly schemaRegistryUrl: string | undefined;
  /** Moves leaderships to other brokers, finishes requests in flight, and writes everything to disk. */
  close(): Promise<void>;
  /** Makes `close` skip the controlled shutdown. Call it if the controller will not come back. */
  skipHandOver(): void;
}

/**
 * Resolves when the node serves clients. Rejects with a SluiceError if the configuration, a directory or a port prevents
 * that, and with START_CANCELLED if `signal` is aborted first. After a rejection nothing stays open.
 */
export async function startNode(
  options: { readonly config: BrokerConfig; readonly signal?: AbortSignal },
  dependencies: NodeDependencies,
): Promise<RunningNode> {
  const clock = dependencies.clock ?? systemClock;
  if (dependencies.ownsProcess === true) SharedFrames.of(clock, standaloneFrameSizes());
  const node = new Node(options.config, {
    ownsProcess: false,
    random: systemRandom,
    fileSystem: realDisk,
    hasRealDisk: dependencies.fileSystem === undefined || dependencies.fileSystem === realDisk,
    firstProducerId: 0,
    ...(dependencies.fileSystem === undefined && !isWindows && { startWriteThread, fileThreads: workerFileThreads }),
    transport: nodeTransport,
    onServices: () => undefined,
    onFailure: () => undefined,
    interceptor: { isActive: false, intercept: () => undefined },
    auditLogger: dependencies.logger,
    ...dependencies,
    clock,
    logger: limitLines(dependencies.logger, clock),
  });
  const { signal } = options;
  const cancel = (): void => node.cancelStart();
  signal?.addEventListener('abort', cancel);
  try {
    if (signal?.aborted === true) throw startCancelled();
    await node.start();
    return node;
  } catch (error) {
    await node.close();
    // A failure during startup cancels it, so report that failure as the cause.
    throw node.explain(isStartCancelled(error) ? (node.failure ?? error) : error);
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

const isWindows = process.platform === 'win32';
const realDisk = isWindows ? windowsFiles(disk, workerFileThreads) : disk;

type Optional = 'http' | 'startWriteThread' | 'fileThreads' | 'openObjectStore' | 'stateDirectory';
type Dependencies = Required<Omit<NodeDependencies, Optional>> & Pick<NodeDependencies, Optional>;

class Node implements RunningNode {
  readonly brokerId: BrokerId;
  /** The error that made the node stop. */
  failure: Error | undefined;
  readonly #dependencies: Dependencies;
  readonly #context: NodeContext;
  readonly #config: LiveConfig;
  #services: BrokerServices | undefined;
  #controller: ControllerRole | undefined;
  #broker: BrokerRole | undefined;
  #isReady = false;
  #closing: Promise<void> | undefined;

  constructor(staticConfig: BrokerConfig, dependencies: Dependencies) {
    const { clock, logger, random, fileSystem, transport } = dependencies;
    const nodeId = nodeIdOf(staticConfig);
    const config = (): BrokerConfig => this.#config.current;
    const image = () => this.#services?.quorum.image() ?? emptyImage('');
    this.brokerId = nodeId;
    this.#config = new LiveConfig(staticConfig, nodeId, dependencies);
    this.#dependencies = dependencies;
    // Enabled only once the node is ready, because startup would otherwise wait for the workers.
    const fileThreads = dependencies.fileThreads && enabledWhen(dependencies.fileThreads, () => this.#isReady);
    const logs = createLogManager(
      {
        brokerId: nodeId,
        config,
        image,
        replicas: () => this.#services?.replicas,
        onMoved: (log) => this.#broker?.logMoved(log),
        onDirectoryFailure: () => this.#directoryFailed(),
      },
      loggingAs('org.apache.kafka.storage', { ...dependencies, fileThreads }),
    );
    this.#context = {
      nodeId,
      staticConfig,
      config,
      dynamicConfigProblem: (values, changed) =>
        this.#config.problemWith(values, { changed, hasPeers: hasPeers(image(), nodeId) }),
      heartbeatSilentMs: () => this.#broker?.membership.silentMs ?? 0,
      brokerEpoch: () => this.#broker?.membership.brokerEpoch ?? -1,
      clock,
      logger,
      auditLog: new AuditLog(auditOutput(staticConfig, { node: nodeId, clock, logger: dependencies.auditLogger }), {
        clock,
      }),
      random,
      fileSystem: logs.fileSystem,
      hasRealDisk: dependencies.hasRealDisk,
      firstProducerId: dependencies.firstProducerId,
      transport,
      rejections: new Rejections(clock),
      openObjectStore: dependencies.openObjectStore,
      lifecycle: new Lifecycle(),
      nodes: createClusterNodes(nodeId, { ...dependencies, config, image }),
      logs,
      directories: new NodeDirectories(staticConfig, nodeId, { logs, fileSystem, random }),
      mounts: new MountGuard(staticConfig, dependencies),
      consoleSample: () => dependencies.http?.console?.sample(),
      fail: (error) => this.#fail(error),
    };
  }

  get clusterId(): string {
    return this.#context.logs.clusterId;
  }

  get advertised(): readonly Endpoint[] {
    return this.#broker?.advertised ?? this.#controller?.endpoints ?? [];
  }

  get schemaRegistryUrl(): string | undefined {
    return this.#broker?.schemaRegistryUrl;
  }

  get dataDirectories(): readonly string[] {
    return logDirectories(this.#context.staticConfig);
  }

  connections(): ReadonlyMap<string, number> {
    return new Map([...(this.#controller?.connections() ?? []), ...(this.#broker?.connections() ?? [])]);
  }

  certificateExpiries(): ReadonlyMap<string, number> {
    return new Map([this.#controller, this.#broker].flatMap((role) => [...(role?.certificateExpiries() ?? [])]));
  }

  start(): Promise<void> {
    return this.#context.lifecycle.start(() => this.#start());
  }

  /** Adds what the node knows about the cause to a startup error. */
  explain(error: unknown): unknown {
    return this.#config.withHint(error);
  }

  /** Makes `start` reject with START_CANCELLED. */
  cancelStart(): void {
    void this.#context.lifecycle.cancel();
  }

  async #start(): Promise<void> {
    const node = this.#context;
    const { staticConfig, lifecycle, nodes, logs, directories, logger } = node;
    const { http } = this.#dependencies;
    checkConfiguration(staticConfig);
    node.mounts.checkMachine();
    lifecycle.onStop(() => http?.close());
    lifecycle.onStop(() => node.auditLog.close());
    lifecycle.onStop(() => nodes.client.close());
    lifecycle.onCancel(() => nodes.client.stopAttempts());
    lifecycle.onStop(() => directories.release());
    lifecycle.onStop(() => logs.close({ brokerEpoch: node.brokerEpoch() }));
    await http?.start();
    lifecycle.check();
    const quorum = await createQuorum(loggingAs('org.apache.kafka.raft', node));
    lifecycle.check();
    // The controller starts its tasks before `join` resolves.
    quorum.quorum.onRoleChange(() => this.#configure(quorum.quorum));
    const controller = new ControllerRole(loggingAs('org.apache.kafka.controller', node), quorum);
    const created = createServices(node, quorum, { role: controller, interceptor: this.#dependencies.interceptor });
    this.#controller = controller;
    this.#services = created.services;
    this.#dependencies.onServices(created.services);
    if (http !== undefined) {
      http.status.services = created.services;
      http.status.listeners = this;
    }
    await quorum.join(controller.prepareListeners(created));
    lifecycle.check();
    checkAclsAreEnforced(staticConfig, quorum.quorum.image());
    directories.closeToOthers(logger);
    this.#configure(quorum.quorum);
    quorum.quorum.subscribe(() => this.#configure(quorum.quorum));
    refreshAddresses(node, quorum);
    await this.#config.start();
    lifecycle.check();
    controller.start(created);
    await applyMinInSync(node, created.services, { isSoleVoter: quorum.isSoleVoter() });
    lifecycle.check();
    if (staticConfig.get('process.roles').includes('broker')) {
      this.#broker = new BrokerRole(node, quorum, created);
      await this.#broker.start();
      logBrokerStart(node);
    } else {
      created.services.servingGate.open();
      logger.info('Controller started', { nodeId: this.brokerId, clusterId: this.clusterId });
    }
    node.mounts.remember(logger);
    const { clock, ownsProcess } = this.#dependencies;
    if (unmovedClock(clock) === systemClock)
      lifecycle.onStop(LongTurns.of(clock).watch({ clock, logger, ownsProcess, openProbe: openLoopProbe }));
    this.#isReady = true;
    http?.onReady(this);
  }

  #configure(quorum: MetadataQuorum): void {
    this.#config.apply(brokerConfigsOf(quorum.image(), this.brokerId));
  }

  #directoryFailed(): void {
    this.#broker?.directoryFailed();
    if (this.#context.logs.directories().some(({ online }) => online)) return;
    this.#fail(new SluiceError('NO_LOG_DIRECTORY', 'every log directory has failed'));
  }

  #fail(error: Error): void {
    if (this.#closing !== undefined) return;
    const { logger, onFailure } = this.#dependencies;
    this.failure = error;
    const remedy = error instanceof SluiceError ? error.remedy : undefined;
    logger.error('Shutting down the broker because of a fatal error', { reason: messageOf(error), remedy });
    onFailure(error);
    this.close().catch((failure: unknown) => {
      logger.error('The broker did not shut down cleanly', { reason: messageOf(failure) });
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#stop();
    return this.#closing;
  }

  skipHandOver(): void {
    this.#broker?.membership.skipHandOver();
  }

  async #stop(): Promise<void> {
    const { clock, logger, lifecycle } = this.#context;
    const startedMs = clock.monotonicMs();
    logger.info('Broker stopping', { brokerId: this.brokerId });
    if (this.#dependencies.http !== undefined) this.#dependencies.http.status.isStopping = true;
    await lifecycle.stop();
    logger.info('Broker stopped', { brokerId: this.brokerId, tookMs: Math.round(clock.monotonicMs() - startedMs) });
  }
}

function hasPeers({ brokers, controllers }: MetadataImage, nodeId: BrokerId): boolean {
  return [...brokers.keys(), ...controllers.keys()].some((id) => id !== nodeId);
}
