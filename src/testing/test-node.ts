/** One node of a test cluster. It keeps its addresses across restarts. */

import { join } from 'node:path';
import type { Clock } from '../common/base/clock.ts';
import { formatEndpoint } from '../common/base/endpoint.ts';
import type { FileSystem } from '../common/base/files/file-system.ts';
import type { Logger } from '../common/base/logging/logger.ts';
import type { BrokerId, ProducerId } from '../common/base/units.ts';
import type { RequestInterceptor } from '../server/broker/requests/dispatch.ts';
import type { BrokerServices } from '../server/broker/services.ts';
import { loadBrokerConfig } from '../server/config/load-broker-config.ts';
import { type RunningNode, startNode } from '../server/node/node.ts';
import type { EarlierSchemas } from '../server/registry/store/earlier-schemas.ts';
import type { StoredSchemas } from '../server/registry/store/stored-schemas.ts';
import { startWriteThread } from '../server/system/file-threads/worker-write-thread.ts';
import { unsyncedDisk } from '../server/system/files/unsynced-disk.ts';
import { type NodeClock, nodeClock } from './node-clock.ts';
import { type ClusterLayout, nodeConfig } from './node-config.ts';
import { NodeTransport, type OpenPorts } from './node-transport.ts';

export interface TestNodeDependencies {
  readonly layout: ClusterLayout;
  readonly ports: OpenPorts;
  readonly clock: Clock;
  readonly interceptor: RequestInterceptor;
  readonly createLogger: () => Logger;
  readonly firstProducerId: () => ProducerId;
  readonly earlierSchemas: EarlierSchemas;
}

interface Run {
  readonly node: RunningNode;
  readonly transport: NodeTransport;
  readonly clock: NodeClock;
  readonly services: BrokerServices;
}

export class TestNode {
  readonly directory: string;
  /** These are known after the first start. */
  address!: { readonly host: string; readonly port: number };
  httpUrl: string | undefined;
  schemaRegistryUrl: string | undefined;
  readonly #dependencies: TestNodeDependencies;
  #id: BrokerId;
  #ports: ReadonlyMap<string, number> = new Map();
  /** Options that reuse the free ports chosen at the first start. */
  #httpListeners: Record<string, string> = {};
  #run: Run | undefined;
  /** Schemas from all runs since the last reset. A broker loads schemas on demand, so the latest run may have none. */
  #schemas: StoredSchemas[] = [];
  #isErasing = false;
  /** Checkpoints and snapshots of a node that is being erased are not worth writing. */
  readonly #temporaryDisk: FileSystem = {
    ...unsyncedDisk,
    replaceFile: (...file) => (this.#isErasing ? undefined : unsyncedDisk.replaceFile(...file)),
    replaceFileAsync: async (path, content) => this.#temporaryDisk.replaceFile(path, content),
  };
  #running = new AbortController();
  #nextProducerId: ProducerId = 0;

  constructor(id: BrokerId, directory: string, dependencies: TestNodeDependencies) {
    this.#id = id;
    this.directory = directory;
    this.#dependencies = dependencies;
  }

  /** The configuration of a single broker can have another id. */
  get id(): BrokerId {
    return this.#id;
  }

  /** Undefined while the node is stopped. */
  get services(): BrokerServices | undefined {
    return this.#run?.services;
  }

  /** Aborted while the node is stopped. */
  get running(): AbortSignal {
    return this.#running.signal;
  }

  /** The lowest id that this node knows to be unused. */
  get nextProducerId(): ProducerId {
    return this.services?.quorum.image().producerIds.next ?? this.#nextProducerId;
  }

  async start(): Promise<void> {
    if (this.#run !== undefined) return;
    const { layout, ports, interceptor, createLogger, firstProducerId } = this.#dependencies;
    const place = { id: this.#id, directory: this.directory, ports: this.#ports };
    const config = loadBrokerConfig({ overrides: { ...nodeConfig(layout, place), ...this.#httpListeners } });
    const logger = createLogger();
    const http = layout.options.http
      ? new (await import('../server/node/http/node-http.ts')).NodeHttp(config, logger)
      : undefined;
    const transport = new NodeTransport(ports);
    const clock = nodeClock(this.#dependencies.clock);
    let services!: BrokerServices;
    const node = await startNode(
      { config },
      {
        logger,
        // A change of log levels must not end the audit log.
        auditLogger: createLogger(),
        clock,
        transport,
        interceptor,
        http,
        firstProducerId: firstProducerId(),
        ...(layout.options.dataDir === undefined &&
          process.platform !== 'win32' && { fileSystem: this.#temporaryDisk, hasRealDisk: true, startWriteThread }),
        onServices: (created) => {
          services = created;
          const schemas = created.registry.store.state as StoredSchemas;
          this.#dependencies.earlierSchemas.giveTo(schemas);
          this.#schemas = [...this.#schemas.filter(({ versionCount }) => versionCount > 0), schemas];
        },
      },
    );
    this.#run = { node, transport, clock, services };
    this.#running = new AbortController();
    this.httpUrl = http?.url;
    this.#keepAddresses(this.#run);
  }

  #keepAddresses({ node, services }: Run): void {
    const { host, port } = node.advertised[0]!;
    const registry = services.registry.endpoint.open;
    this.#id = node.brokerId;
    this.address ??= { host, port };
    this.schemaRegistryUrl = node.schemaRegistryUrl;
    this.#ports = new Map(node.advertised.map((endpoint) => [endpoint.listener, endpoint.port]));
    this.#httpListeners = {
      ...(registry && { 'sluice.schema.registry.listener': formatEndpoint(registry) }),
      ...(this.httpUrl !== undefined && { 'sluice.http.listener': new URL(this.httpUrl).host }),
    };
  }

  /** A controlled shutdown. */
  async stop(): Promise<void> {
    const run = this.#run;
    this.#nextProducerId = this.nextProducerId;
    this.#run = undefined;
    this.#running.abort();
    await run?.node.close().finally(() => run.clock.end());
  }

  /** To clients and other nodes, the process dies immediately. The node then closes its files out of their sight. */
  kill(): Promise<void> {
    this.#run?.transport.cut();
    this.#run?.node.skipHandOver();
    // Otherwise the features would wait for other brokers to take over their state.
    for (const feature of this.services?.features.toReversed() ?? []) feature.stopServing?.();
    return this.stop();
  }

  /** Kills the node and empties its directory. */
  async erase(): Promise<void> {
    this.#isErasing = true;
    try {
      await this.kill();
    } finally {
      this.#isErasing = false;
    }
    for (const schemas of this.#schemas.splice(0)) this.#dependencies.earlierSchemas.keep(schemas);
    for (const { name } of unsyncedDisk.list(this.directory)) await unsyncedDisk.removeTree(join(this.directory, name));
  }
}
