/** Wires the mirroring components together. */

import { Cluster } from '../../client/cluster/cluster.ts';
import { type ClientDependencies, connectorOf } from '../../client/cluster/dependencies.ts';
import { formatEndpoint } from '../../common/base/endpoint.ts';
import { newUuid } from '../../common/base/uuid.ts';
import { connect } from '../../common/network/channel.ts';
import { sluiceAlterMirror } from '../../common/protocol/apis/sluice-mirrors.ts';
import { type FrameHandler, internalConnection } from '../broker/requests/internal-requests.ts';
import type { BrokerServices } from '../broker/services.ts';
import { usesZooKeeper } from '../config/controller-quorum.ts';
import { interBrokerListener } from '../config/listeners.ts';
import { MIRROR_CLIENT_ID, type MirrorDefinition } from '../config/mirrors.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { mirrorNames } from '../metadata/mirrors.ts';
import { Commands } from '../mirror/control/commands.ts';
import { Coordinator } from '../mirror/control/coordinator.ts';
import { CutoverNotes } from '../mirror/control/cutover-notes.ts';
import { Peers } from '../mirror/control/peers.ts';
import { type AskController, Store } from '../mirror/control/store.ts';
import { MirrorFetcherManager } from '../mirror/fetch/mirror-fetcher-manager.ts';
import type { MirrorContext, PartitionReport } from '../mirror/parts.ts';
import { openSource } from '../mirror/source/open-source.ts';
import { TurnBudget } from '../system/scheduling/turn-budget.ts';
import { localTransport } from './backups/local-transport.ts';
import { mirrorFamilies } from './http/metrics/mirror-metrics.ts';
import { createFollowing } from './mirror-following.ts';
import type { NodeContext } from './node-context.ts';

export { respondToFrame } from '../mirror/control/frames.ts';

export interface MirrorCore extends Pick<BrokerServices, 'controllerGateway' | 'replicas'> {
  readonly image: () => MetadataImage;
  readonly handleLocal: FrameHandler;
  readonly services: () => BrokerServices;
}

export type RunningMirrors = ReturnType<typeof runMirrors>;

/** The broker must have started. */
export function runMirrors(node: NodeContext, core: MirrorCore) {
  const { nodeId: brokerId, clock, random, logger, transport } = node;
  const { image } = core;
  const stop = new AbortController();
  const shared = { brokerId, clock, logger, image, stopping: stop.signal };
  const askController: AskController = (request) => core.controllerGateway.request(sluiceAlterMirror, request);
  const directories = () => node.logs.directories().flatMap(({ path, online }) => (online ? [path] : []));
  const cutovers = new CutoverNotes({ directories, fileSystem: node.fileSystem, logger });
  const store = new Store({ ...shared, askController, cutoverRevisions: cutovers.atStart, writer: newUuid(random) });
  const outward: ClientDependencies = { clock, random, connect: connectorOf({ clock, transport }) };
  const tokenEndpoints = node.config().get('sluice.mirror.token.endpoints');
  const context: MirrorContext = {
    clock,
    logger,
    image,
    store,
    openSource: (from, login) => openSource(from, login, outward, { tokenEndpoints }),
  };
  const fetcherManager = new MirrorFetcherManager(context);
  const { endpoints } = image().brokers.get(brokerId)!;
  const own = endpoints.find(({ name }) => name === interBrokerListener(node.config())) ?? endpoints[0]!;
  const handleLocal = (frame: Buffer) => core.handleLocal(frame, { ...internalConnection(), listenerName: own.name });
  const peers = new Peers({
    ...shared,
    store,
    fetcherManager,
    askController,
    handleLocal,
    brokers: node.nodes.brokers,
  });
  const openLocal = (mirror: MirrorDefinition): Cluster =>
    new Cluster(
      { clientId: MIRROR_CLIENT_ID, bootstrapServers: formatEndpoint(own), pushMetrics: false },
      {
        clock,
        random,
        connect: (to) =>
          connect(to, { clock, transport: localTransport((frame) => peers.send(mirror, to, Buffer.from(frame))) }),
      },
    );
  const control = { ...context, ...shared, store, peers, openLocal, following: createFollowing(node, core) };
  const coordinator = new Coordinator(control);
  const onMetadataUpdate = (): void => {
    for (const mirror of mirrorNames(image()).flatMap((name) => store.definition(name) ?? [])) cutovers.note(mirror);
    fetcherManager.onMetadataUpdate();
    coordinator.onMetadataUpdate();
  };
  for (const partition of core.replicas.partitions())
    if (partition.log.failure === undefined) fetcherManager.onPartitionChanged(partition);
  onMetadataUpdate();
  return {
    fetcherManager,
    peers,
    commands: new Commands(control, coordinator, notesOf(node)),
    onMetadataUpdate,
    problems: () => [...fetcherManager.problems(), ...coordinator.problems()],
    metrics: async () => {
      const reports = new Map<string, PartitionReport[]>();
      for (const name of mirrorNames(image()))
        reports.set(
          name,
          await TurnBudget.of(clock).map('metrics of mirrors', fetcherManager.reports(name), (each) => each),
        );
      return mirrorFamilies(reports);
    },
    stopServing: () => stop.abort(),
    close: () => {
      stop.abort();
      return fetcherManager.close();
    },
  };
}

function notesOf({ staticConfig }: NodeContext): string[] {
  const notes: string[] = [];
  if (staticConfig.get('authorizer.class.name') === '' || staticConfig.get('allow.everyone.if.no.acl.found'))
    notes.push(
      'This cluster has no ACLs, or allows everyone by default. Brokers can then join only at a controller listener. Keep clients away from it, because it exposes the credentials.',
    );
  if (usesZooKeeper(staticConfig) && !staticConfig.get('zookeeper.set.acl'))
    notes.push(
      'The credentials are stored in ZooKeeper. Without zookeeper.set.acl, every ZooKeeper client can read them.',
    );
  return notes;
}
