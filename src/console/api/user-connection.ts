/** The connection of one user to the cluster. Without a login, all requests share one. */

import { SluiceError } from '../../base/errors.ts';
import { Admin } from '../../client/admin/admin.ts';
import { Cluster } from '../../client/cluster.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import { describeClientQuotas } from '../../protocol/apis/describe-client-quotas.ts';
import { describeUserScramCredentials } from '../../protocol/apis/describe-user-scram-credentials.ts';
import { listTransactions } from '../../protocol/apis/list-transactions.ts';
import type { Target } from './access.ts';
import type { AddressGuard } from './address-guard.ts';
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
  readonly #connect: (guard?: AddressGuard) => Cluster;
  readonly #guard: AddressGuard | undefined;
  #features: Features | undefined;

  constructor({ options, currentTls }: Target, dependencies: ClientDependencies, guard?: AddressGuard) {
    this.#connect = (admitting) => {
      const connect: ClientDependencies['connect'] = async (given) => {
        const channel = await dependencies.connect(currentTls === undefined ? given : { ...given, tls: currentTls() });
        await admitting?.admit(channel);
        return channel;
      };
      return new Cluster({ ...TIMEOUTS, clientId: 'sluice-console', ...options }, { ...dependencies, connect });
    };
    this.#guard = guard;
    this.cluster = this.#connect(guard);
    this.admin = new Admin(this.cluster);
    this.snapshots = new Snapshots(new SnapshotReader(this.cluster, this.admin), dependencies.clock);
  }

  /** Runs the work of one request of the browser. Rejects with a RequestError if ACLs for hosts cannot be judged. */
  async guarded<T>(work: () => Promise<T>): Promise<T> {
    await this.#guard?.check(this.admin);
    try {
      return await work();
    } catch (error) {
      throw this.#guard?.refusal ?? error;
    }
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
