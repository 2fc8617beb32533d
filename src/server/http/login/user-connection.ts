/** One user's connection to the cluster. Without authentication, all requests share a single instance. */

import { Cluster } from '../../../client/cluster/cluster.ts';
import type { ClientDependencies } from '../../../client/cluster/dependencies.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Target } from './access.ts';
import type { AddressGuard } from './address-guard.ts';

/** Short timeouts, because a user is waiting for the page and should soon learn that a broker does not respond. */
const TIMEOUTS = { connectTimeoutMs: 4000, requestTimeoutMs: 15_000, operationTimeoutMs: 15_000, connectRetries: 1 };

/** Subclasses hold the per-user state of the routes. */
export type ConnectionClass<Connection> = new (
  ...parameters: ConstructorParameters<typeof UserConnection>
) => Connection;

export class UserConnection {
  readonly cluster: Cluster;
  readonly admin: Admin;
  /** The listener, with the credentials of the user. */
  readonly target: Target;
  readonly #connect: (guard?: AddressGuard) => Cluster;
  readonly guard: AddressGuard | undefined;

  constructor(target: Target, dependencies: ClientDependencies, guard?: AddressGuard) {
    const { options, currentTls } = target;
    this.target = target;
    this.#connect = (admitting) => {
      const connect: ClientDependencies['connect'] = async (given) => {
        const channel = await dependencies.connect(currentTls === undefined ? given : { ...given, tls: currentTls() });
        await admitting?.admit(channel);
        return channel;
      };
      const cluster = new Cluster(
        { ...TIMEOUTS, clientId: 'sluice-console', ...options },
        { ...dependencies, connect },
      );
      cluster.skipsSlowBrokers = true;
      return cluster;
    };
    this.guard = guard;
    this.cluster = this.#connect(guard);
    this.admin = new Admin(this.cluster);
  }

  /** Runs the work for one browser request. Rejects with a RequestError if host-based ACLs cannot be enforced. */
  async guarded<T>(work: () => Promise<T>): Promise<T> {
    await this.guard?.check(this.admin);
    try {
      return await work();
    } catch (error) {
      throw this.guard?.rejection ?? error;
    }
  }

  /**
   * Returns false if the cluster rejects the credentials on a new connection. An unreachable cluster is left for the
   * user's request to report.
   */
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

  async close(): Promise<void> {
    await this.cluster.close(0);
  }
}
