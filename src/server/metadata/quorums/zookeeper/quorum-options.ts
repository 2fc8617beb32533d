/** The ZooKeeper quorum's options, and how they are derived from the broker configuration. */
import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import { zooKeeperCredentials } from '../../../config/jaas-sections.ts';
import type { DigestUser } from '../../../zookeeper/digest-md5.ts';
import type { SessionOptions } from '../../../zookeeper/session.ts';
import type { MetadataRecord } from '../../records.ts';
import { aclOf } from './secret-znodes.ts';
import type { MultiLimits } from './store/plan-writes.ts';

export interface ZooKeeperQuorumOptions {
  readonly brokerId: BrokerId;
  readonly interBrokerListener: string;
  /** zookeeper.connect */
  readonly connect: string;
  readonly sessionTimeoutMs: number;
  readonly connectionTimeoutMs: number;
  readonly maxInFlight: number;
  readonly setAcl?: boolean;
  /** Digest credentials, `user:password`. */
  readonly credentials?: string | undefined;
  /** The user for SASL, from the section `Client` of the JAAS file. */
  readonly login?: DigestUser | undefined;
  /** sluice.zookeeper.take.over: the id of a cluster that this broker may join while Apache Kafka still runs it. */
  readonly takeOver?: string | undefined;
  /** Whether migration to KRaft is enabled. If not, the broker fails to start after a migration. */
  readonly mayMigrate?: boolean;
  /** The first records of a new cluster. Default: the features that every cluster has. */
  readonly bootstrapRecords?: readonly MetadataRecord[];
  /** For tests. */
  readonly limits?: MultiLimits;
  /** Called for a bug or rejected credentials: the broker should stop. */
  readonly onFailure?: (error: Error) => void;
}

/** Undefined if `zookeeper.connect` is not set. */
export function zooKeeperOptions(
  config: BrokerConfig,
): Omit<ZooKeeperQuorumOptions, 'brokerId' | 'interBrokerListener' | 'onFailure'> | undefined {
  const connect = config.get('zookeeper.connect');
  if (connect === null || connect.trim() === '') return undefined;
  const { jaasFile } = config;
  const credentials = config.get('sluice.zookeeper.credentials') ?? undefined;
  return {
    connect,
    sessionTimeoutMs: config.get('zookeeper.session.timeout.ms'),
    connectionTimeoutMs: config.get('zookeeper.connection.timeout.ms'),
    maxInFlight: config.get('zookeeper.max.in.flight.requests'),
    setAcl: config.get('zookeeper.set.acl'),
    credentials,
    login: credentials === undefined && jaasFile !== undefined ? zooKeeperCredentials(jaasFile) : undefined,
    takeOver: config.get('sluice.zookeeper.take.over') ?? undefined,
    mayMigrate: config.get('zookeeper.metadata.migration.enable'),
  };
}

/** Throws SluiceError INVALID_CONFIG. */
export function checkCredentials({ credentials, login, setAcl }: ZooKeeperQuorumOptions): void {
  if (credentials !== undefined && !credentials.includes(':')) {
    throw new SluiceError('INVALID_CONFIG', 'sluice.zookeeper.credentials must have the form user:password');
  }
  if (setAcl === true && credentials === undefined && login === undefined) {
    throw new SluiceError('INVALID_CONFIG', 'zookeeper.set.acl=true needs credentials for the owner of the znodes', {
      remedy:
        'Set sluice.zookeeper.credentials too, specify a JAAS file with a Client section, or leave zookeeper.set.acl off.',
    });
  }
}

export function sessionOptions(options: ZooKeeperQuorumOptions): SessionOptions {
  const { connect, sessionTimeoutMs, connectionTimeoutMs, maxInFlight, setAcl, credentials, login } = options;
  return {
    connect,
    sessionTimeoutMs,
    connectionTimeoutMs,
    maxInFlight,
    login,
    ...(credentials === undefined ? {} : { auth: { scheme: 'digest', secret: credentials } }),
    ...(setAcl === true ? { aclOf } : {}),
  };
}
