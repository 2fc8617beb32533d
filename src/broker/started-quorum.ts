/** What a quorum needs from the broker that starts it, and what the broker gets. */

import type { Clock } from '../base/clock.ts';
import { SluiceError } from '../base/errors.ts';
import type { FileSystem } from '../base/file-system.ts';
import type { Logger } from '../base/logger.ts';
import type { Random } from '../base/random.ts';
import type { BrokerId } from '../base/units.ts';
import type { Uuid } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Controller } from '../controller/controller.ts';
import { eligibleLeaderRecords } from '../controller/eligible-leaders.ts';
import { supportedFeatures } from '../controller/registration.ts';
import { defaultBootstrapRecords } from '../metadata/bootstrap-records.ts';
import type { BrokerWatch } from '../metadata/broker-registration.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { Nodes } from '../network/nodes/node-client.ts';
import type { Address } from '../network/nodes/node-connector.ts';
import type { Transport } from '../network/transport.ts';
import { brokerRegistration } from '../protocol/apis/broker-registration.ts';
import { ErrorCode, errorName, isRetriable } from '../protocol/error-codes.ts';
import type { Registrar } from './membership/cluster-membership.ts';
import type { ControllerGateway } from './membership/controller-gateway.ts';

export interface QuorumContext {
  readonly config: BrokerConfig;
  readonly brokerId: BrokerId;
  readonly brokerEpoch: () => number;
  /** Reads the cluster id from the data directories without locking them. Returns undefined if they are empty. */
  readonly knownClusterId: () => string | undefined;
  /** Locks the data directories for this cluster. `clusterId` is undefined if only the directories know it. */
  readonly claimLogs: (clusterId: string | undefined) => ClaimedLogs;
  /** Registers a step for the shutdown of the broker. */
  readonly onStop: (stop: () => Promise<void>) => void;
  /** `cancel` must end a start that waits for other nodes. */
  readonly onCancel: (cancel: () => void) => void;
  /** Called if the quorum can no longer provide correct metadata. */
  readonly onFailure: (error: Error) => void;
}

export interface ClaimedLogs {
  readonly clusterId: string;
  /** The id of one data directory. No other running broker has it. */
  readonly directoryId: Uuid | undefined;
}

export interface QuorumDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly transport: Transport;
  /** The controller listeners of other nodes. */
  readonly controllers: Nodes<Address>;
  /** The inter-broker listeners of other nodes. */
  readonly brokerAddresses: Nodes<Address>;
}

export interface StartedQuorum {
  readonly quorum: MetadataQuorum;
  /** Whether other nodes reach the controller on this node at its controller listeners. */
  readonly listensAsController: boolean;
  /**
   * Joins the quorum and resolves when the metadata is available. Call it after the controller listeners are open, because
   * the other controllers may need this one to elect a leader. Undefined if the metadata is available already.
   */
  join?(): Promise<void>;
  /** Whether brokers send heartbeats. If not, `watch` reports which brokers are alive. Can change once, see `onMigrated`. */
  usesHeartbeats(): boolean;
  /** Whether the active controller is reached at its inter-broker listener. Default: at its controller listener. */
  controllerIsBroker?(): boolean;
  /** Calls the listener when the metadata has moved to another kind of quorum. */
  onMigrated?(listener: () => void): () => void;
  readonly watch?: BrokerWatch;
  /** Lets another node become the controller. Undefined if there is only one. */
  resign?(reason: string): void;
  /** The time since the controller last responded; undefined if there is no other active controller. */
  controllerSilentMs?(): number | undefined;
  registrar(services: { readonly controller: Controller; readonly gateway: ControllerGateway }): Registrar;
}

/** New clusters get the same features as in Kafka, including eligible leader replicas (KIP-966). */
export function bootstrapRecords(config: BrokerConfig): MetadataRecord[] {
  return [...defaultBootstrapRecords(), ...eligibleLeaderRecords(config)];
}

/**
 * The controller may have a temporary problem, such as a full disk. A broker that restarted with other directories may have to
 * wait until its previous session expires.
 */
const TEMPORARY_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_SERVER_ERROR,
  ErrorCode.DUPLICATE_BROKER_REGISTRATION,
]);

export function registrarThrough(quorum: MetadataQuorum): StartedQuorum['registrar'] {
  return ({ gateway }) => ({ register: registerThrough(gateway, quorum), needsHeartbeats: true });
}

function registerThrough(gateway: ControllerGateway, quorum: MetadataQuorum): Registrar['register'] {
  return async ({ endpoints, unfenced: _, ...registration }) => {
    const response = await gateway.request(brokerRegistration, {
      ...registration,
      listeners: endpoints,
      features: supportedFeatures(quorum.image()),
    });
    if (response.errorCode === ErrorCode.NONE) return { brokerEpoch: response.brokerEpoch };
    const name = errorName(response.errorCode);
    throw new SluiceError(name, `the controller rejected the registration of this broker: ${name}`, {
      retriable: isRetriable(response.errorCode) || TEMPORARY_ERRORS.has(response.errorCode),
    });
  };
}

/**
 * Closes the quorum when the broker stops, or earlier to cancel the start. In both cases the shutdown waits for the
 * quorum before it unlocks the log directories, and reports if closing failed.
 */
export function closeWithBroker(
  quorum: { close(): Promise<void> },
  { onStop, onCancel }: Pick<QuorumContext, 'onStop' | 'onCancel'>,
): void {
  let cancelled: Promise<void> | undefined;
  onCancel(() => {
    cancelled = quorum.close();
    // The shutdown step below awaits it and reports the error.
    cancelled.catch(() => undefined);
  });
  onStop(async () => {
    await cancelled;
    await quorum.close();
  });
}
