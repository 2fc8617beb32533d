/** The connection of one user to the cluster. Without a login, all requests share one. */

import { SluiceError } from '../../base/errors.ts';
import { Admin } from '../../client/admin/admin.ts';
import { Cluster } from '../../client/cluster.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import type { ClusterOptions } from '../../client/options.ts';
import { describeClientQuotas } from '../../protocol/apis/describe-client-quotas.ts';
import { describeUserScramCredentials } from '../../protocol/apis/describe-user-scram-credentials.ts';
import { listTransactions } from '../../protocol/apis/list-transactions.ts';
import type { Session } from './api-types.ts';
import { SnapshotReader } from './snapshot/snapshot-reader.ts';
import { Snapshots } from './snapshot/snapshots.ts';

/** Short timeouts, because a user is waiting for the page and should soon learn that a broker does not respond. */
const TIMEOUTS = { connectTimeoutMs: 4000, requestTimeoutMs: 15_000, operationTimeoutMs: 15_000, connectRetries: 1 };

export type Features = Omit<Session['features'], 'history'>;

export class UserConnection {
  readonly cluster: Cluster;
  readonly admin: Admin;
  readonly snapshots: Snapshots;
  readonly #connect: () => Cluster;
  #features: Features | undefined;

  constructor(options: ClusterOptions, dependencies: ClientDependencies) {
    this.#connect = () => new Cluster({ ...TIMEOUTS, clientId: 'sluice-console', ...options }, dependencies);
    this.cluster = this.#connect();
    this.admin = new Admin(this.cluster);
    this.snapshots = new Snapshots(new SnapshotReader(this.cluster, this.admin), dependencies.clock);
  }

  /** False if the cluster refuses a new login. If no broker responds, the user's request will say so. */
  async mayLogIn(): Promise<boolean> {
    const cluster = this.#connect();
    try {
      await cluster.connection('any');
      return true;
    } catch (error) {
      return !(error instanceof SluiceError) || error.code !== 'AUTHENTICATION_FAILED';
    } finally {
      await cluster.close(0);
    }
  }

  /** Which optional features the cluster has. Rejects if it does not respond. */
  async features(): Promise<Features> {
    if (this.#features !== undefined) return this.#features;
    // The response sets `cluster.clusterId`.
    await this.cluster.retrying(undefined, () => this.cluster.fetchMetadata([]));
    const { versions } = await this.cluster.connection('any');
    // Probe for an authorizer. No ACL can have this principal, so the response is empty.
    const acls = await this.admin.describeAcls({ principal: 'none' }).then(
      () => true,
      (error: unknown) => error instanceof SluiceError && error.code === 'CLUSTER_AUTHORIZATION_FAILED',
    );
    this.#features = {
      transactions: versions.serves(listTransactions),
      users: versions.serves(describeUserScramCredentials),
      acls,
      quotas: versions.serves(describeClientQuotas),
    };
    return this.#features;
  }

  async close(): Promise<void> {
    this.snapshots.close();
    await this.cluster.close(0);
  }
}
