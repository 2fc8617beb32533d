/** Both sides of SluiceMirrorPeer, the API that the mirror coordinator uses to reach the other brokers. */

import type { Clock } from '../../../common/base/clock.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import {
  type SluiceMirrorPeerRequest,
  type SluiceMirrorPeerResponse,
  sluiceMirrorPeer,
} from '../../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type MirrorDefinition, servesMirrors } from '../../config/mirrors.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { MirrorFetcherManager } from '../fetch/mirror-fetcher-manager.ts';
import type { PartitionReport } from '../parts.ts';
import { failure, isForController, respondToFrame, success } from './frames.ts';
import { type AskController, fenceOf, type Store } from './store.ts';

interface PeerDependencies {
  readonly brokerId: BrokerId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly store: Store;
  readonly fetcherManager: Pick<MirrorFetcherManager, 'reports' | 'setRateShares'>;
  readonly brokers: Pick<Nodes<BrokerId>, 'request'>;
  readonly askController: AskController;
  readonly handleLocal: (frame: Buffer) => Promise<Buffer | undefined>;
}

const MAX_REVISION_WAIT_MS = 2000;
const REPORT_TIMEOUT_MS = 3000;
const REPORTING = 'reports of mirrored partitions';

/** The unfenced brokers that support mirroring, in ID order. The first one is the coordinator. */
export function mirroringBrokers({ brokers }: MetadataImage): BrokerId[] {
  const running = [...brokers.values()].filter((broker) => !broker.fenced && servesMirrors(broker));
  return running.map(({ id }) => id).sort((left, right) => left - right);
}

export class Peers {
  readonly #dependencies: PeerDependencies;

  constructor(dependencies: PeerDependencies) {
    this.#dependencies = dependencies;
  }

  async respond({
    mirror,
    mirrorId,
    revision,
    frame,
    rateShares,
  }: SluiceMirrorPeerRequest): Promise<SluiceMirrorPeerResponse> {
    const { store, fetcherManager, handleLocal, clock } = this.#dependencies;
    await store.waitFor(() => (store.definition(mirror)?.revision ?? 0) >= revision, MAX_REVISION_WAIT_MS);
    const known = store.definition(mirror);
    if (revision !== 0 && (known?.id !== mirrorId || known.revision !== revision)) {
      return failure(ErrorCode.INVALID_UPDATE_VERSION, 'the broker has a different revision of the mirror');
    }
    if (frame !== null) return respondToFrame(frame, { revision, isController: false }, handleLocal);
    if (rateShares > 0) fetcherManager.setRateShares(mirror, rateShares);
    const lines = await TurnBudget.of(clock).map(REPORTING, fetcherManager.reports(mirror), (each) =>
      JSON.stringify(each),
    );
    return success(Buffer.from(lines.join('\n')));
  }

  /**
   * Forwards a request from `MirrorJob.local`. Resolving to undefined closes the connection, which makes the client
   * retry.
   */
  async send(mirror: MirrorDefinition, to: Address, frame: Buffer): Promise<Buffer | undefined> {
    const { askController, logger } = this.#dependencies;
    const request = { ...fenceOf(mirror), frame };
    const brokerId = this.#brokerAt(to);
    if (brokerId === undefined) return undefined;
    const { errorCode, body } = await (isForController(frame)
      ? askController({ ...request, keys: [], topics: [] })
      : this.#ask(brokerId, { ...request, rateShares: 0 }));
    if (errorCode === ErrorCode.INVALID_REQUEST) {
      logger.warn('A node rejected an internal request from the mirror coordinator', {
        mirror: mirror.name,
        apiKey: frame.readInt16BE(0),
      });
    }
    return errorCode === ErrorCode.NONE ? body : undefined;
  }

  #brokerAt(to: Address): BrokerId | undefined {
    const image = this.#dependencies.image();
    if (image.brokers.size === 1) return this.#dependencies.brokerId;
    return mirroringBrokers(image).find((id) =>
      image.brokers.get(id)!.endpoints.some(({ host, port }) => host === to.host && port === to.port),
    );
  }

  /** Returns only reports that come from a partition's current leader and describe its current phase. */
  async reports(mirror: MirrorDefinition): Promise<PartitionReport[]> {
    const { image, store } = this.#dependencies;
    const isPresent = (brokerId: BrokerId, report: PartitionReport): boolean => {
      const partition = image().topics.byId.get(report.topicId)?.partitions[report.partition];
      const state = store.topic(report.topic)?.state;
      if (partition?.leader !== brokerId || partition.leaderEpoch !== report.leaderEpoch) return false;
      return state?.phase === report.phase && (state.switchId ?? null) === report.switchId;
    };
    return (await this.askAll(mirror)).flatMap(({ brokerId, reports = [] }) =>
      reports.filter((each) => isPresent(brokerId, each)),
    );
  }

  /** A broker that returns `reports` has applied this revision, and therefore all earlier metadata. */
  askAll(
    mirror: MirrorDefinition,
    rateShares = 0,
  ): Promise<{ brokerId: BrokerId; reports: PartitionReport[] | undefined }[]> {
    const request = { ...fenceOf(mirror), frame: null, rateShares };
    return Promise.all(
      mirroringBrokers(this.#dependencies.image()).map(async (brokerId) => {
        const response = await this.#ask(brokerId, request).catch(recoverWith(undefined));
        if (response?.errorCode !== ErrorCode.NONE) return { brokerId, reports: undefined };
        const lines = response.body.length === 0 ? [] : response.body.toString().split('\n');
        const budget = TurnBudget.of(this.#dependencies.clock);
        return { brokerId, reports: await budget.map(REPORTING, lines, (line): PartitionReport => JSON.parse(line)) };
      }),
    );
  }

  #ask(to: BrokerId, request: SluiceMirrorPeerRequest): Promise<SluiceMirrorPeerResponse> {
    const { brokerId, brokers } = this.#dependencies;
    if (to === brokerId) return this.respond(request);
    return brokers.request(
      to,
      sluiceMirrorPeer,
      request,
      request.frame === null
        ? { connectionClass: 'mirrorReports', timeoutMs: REPORT_TIMEOUT_MS }
        : { connectionClass: 'mirrorRequests' },
    );
  }
}
