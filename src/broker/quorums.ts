/**
 * Starts the metadata quorum that the configuration selects: ZooKeeper, this node as the only controller, or a controller on
 * another node. A node that is its own controller reads the cluster id from its directories. The others ask the quorum.
 */

import { unreachable } from '../base/assert.ts';
import { SluiceError } from '../base/errors.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { type ControllerAddress, type ControllerChoice, controllerChoice } from '../config/controller-quorum.ts';
import { interBrokerListener } from '../config/listeners.ts';
import type { Controller } from '../controller/controller.ts';
import { LocalQuorum } from '../metadata/quorums/local-quorum.ts';
import { RemoteQuorum } from '../metadata/quorums/remote-quorum.ts';
import { zooKeeperOptions } from '../metadata/quorums/zookeeper/quorum-options.ts';
import { ZooKeeperQuorum } from '../metadata/quorums/zookeeper/zookeeper-quorum.ts';
import { withTls } from '../network/transport.ts';
import { zooKeeperTls } from './authentication/tls-settings.ts';
import { logDirectories } from './log-options.ts';
import type { Registrar } from './membership/cluster-membership.ts';
import { isOwnHost } from './own-address.ts';
import { createRaftQuorum } from './raft-quorum.ts';
import {
  bootstrapRecords,
  closeWithBroker,
  type QuorumContext,
  type QuorumDependencies,
  registrarThrough,
  type StartedQuorum,
} from './started-quorum.ts';
import { createMigratingQuorum } from './zookeeper-migration.ts';

/** Resolves when the metadata is available, or when `join` can be called. */
export function startQuorum(context: QuorumContext, dependencies: QuorumDependencies): Promise<StartedQuorum> {
  const zooKeeper = zooKeeperOptions(context.config);
  if (zooKeeper !== undefined) {
    const quorum = createZooKeeperQuorum(zooKeeper, context, dependencies);
    return context.config.get('zookeeper.metadata.migration.enable')
      ? Promise.resolve(createMigratingQuorum(quorum, context, dependencies))
      : startZooKeeper(quorum, context);
  }
  const result = controllerChoice(context.config);
  if (!result.ok) return Promise.reject(new SluiceError('INVALID_CONFIG', result.error));
  const { choice } = result;
  switch (choice.kind) {
    case 'self':
      return startLocal(choice.named, context, dependencies);
    case 'other':
      return startRemote(choice, context, dependencies);
    case 'quorum':
      return Promise.resolve(createRaftQuorum(choice, context, dependencies));
    default:
      return unreachable(choice, 'every kind of quorum is started');
  }
}

function createZooKeeperQuorum(
  options: NonNullable<ReturnType<typeof zooKeeperOptions>>,
  { config, brokerId, onFailure }: QuorumContext,
  { brokerAddresses, transport, ...dependencies }: QuorumDependencies,
): ZooKeeperQuorum {
  const tls = zooKeeperTls(config, dependencies.fileSystem);
  return new ZooKeeperQuorum(
    {
      ...options,
      brokerId,
      interBrokerListener: interBrokerListener(config),
      bootstrapRecords: bootstrapRecords(config),
      onFailure,
    },
    {
      ...dependencies,
      transport: tls === undefined ? transport : withTls(transport, tls),
      connectController: brokerAddresses.connect,
    },
  );
}

async function startZooKeeper(quorum: ZooKeeperQuorum, context: QuorumContext): Promise<StartedQuorum> {
  const { knownClusterId, claimLogs } = context;
  closeWithBroker(quorum, context);
  const { directoryId } = claimLogs(await quorum.clusterId(knownClusterId()));
  await quorum.start(directoryId);
  const registrar: Registrar = {
    register: (registration) => quorum.registerBroker(registration),
    onEpoch: (listener) => quorum.onBrokerEpoch(listener),
    needsHeartbeats: false,
  };
  return {
    quorum,
    listensAsController: false,
    usesHeartbeats: () => false,
    controllerIsBroker: () => true,
    watch: quorum,
    resign: (reason) => quorum.resign(reason),
    controllerSilentMs: () => quorum.controllerSilentMs(),
    registrar: () => registrar,
  };
}

async function startLocal(
  named: ControllerAddress | undefined,
  { config, brokerId, claimLogs, onStop, onFailure }: QuorumContext,
  { clock, logger, random, fileSystem }: QuorumDependencies,
): Promise<StartedQuorum> {
  if (named !== undefined) await checkOwnAddress(config, named);
  const { clusterId } = claimLogs(undefined);
  const quorum = new LocalQuorum(
    {
      directory: config.get('metadata.log.dir') ?? logDirectories(config)[0]!,
      nodeId: brokerId,
      clusterId,
      bootstrapRecords: bootstrapRecords(config),
      segmentBytes: config.get('metadata.log.segment.bytes'),
      segmentMs: config.get('metadata.log.segment.ms'),
      snapshotAfterBytes: config.get('metadata.log.max.record.bytes.between.snapshots'),
      snapshotAfterMs: config.get('metadata.log.max.snapshot.interval.ms'),
      onFailure,
    },
    { logger, clock, fileSystem, random },
  );
  onStop(() => quorum.close());
  await quorum.start();
  const registrar = ({ controller }: { readonly controller: Controller }): Registrar => ({
    // The controller runs in the same process, so the broker needs no heartbeat to be unfenced.
    register: (registration) => controller.registerBroker({ ...registration, unfenced: true }),
    needsHeartbeats: false,
  });
  return { quorum, listensAsController: true, usesHeartbeats: () => true, registrar };
}

/** Throws if the configured controller is on another host. Otherwise this node would start a separate cluster by mistake. */
async function checkOwnAddress(config: BrokerConfig, { host, port }: ControllerAddress): Promise<void> {
  // With NAT or a port mapping, other nodes use the advertised address.
  const listeners = [...config.get('listeners'), ...(config.get('advertised.listeners') ?? [])];
  if (listeners.some((listener) => listener.endsWith(`//${host}:${port}`))) return;
  if (listeners.some((listener) => listener.endsWith(`:${port}`)) && (await isOwnHost(host))) return;
  const option = `controller.quorum.bootstrap.servers=${host}:${port}`;
  throw new SluiceError('INVALID_CONFIG', `${option} is the address of another node, but this node is the controller`, {
    remedy:
      'Set process.roles=broker to use that controller, or set the option to the controller listener of this node. For several controllers, name the addresses of all of them on every node.',
  });
}

async function startRemote(
  { id, address }: ControllerChoice & { readonly kind: 'other' },
  context: QuorumContext,
  dependencies: QuorumDependencies,
): Promise<StartedQuorum> {
  const { config, brokerId, brokerEpoch, claimLogs } = context;
  const maxWaitMs = config.get('initial.broker.registration.timeout.ms');
  const quorum = new RemoteQuorum(
    { brokerId, brokerEpoch, controller: { id, ...address }, maxWaitMs },
    { ...dependencies, connect: dependencies.controllers.connect },
  );
  closeWithBroker(quorum, context);
  const clusterId = await quorum.clusterId();
  if (clusterId === undefined) {
    const [voters, servers] = id === undefined ? [[], [address]] : [[{ id, ...address }], []];
    return createRaftQuorum({ kind: 'quorum', voters, servers, isController: false }, context, dependencies);
  }
  claimLogs(clusterId);
  await quorum.start(clusterId);
  return {
    quorum,
    listensAsController: false,
    usesHeartbeats: () => true,
    registrar: registrarThrough(quorum),
  };
}
