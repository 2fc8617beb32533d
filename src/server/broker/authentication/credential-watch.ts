/**
 * Closes connections whose SCRAM credential was deleted, or whose delegation token was revoked or has expired. Kafka
 * keeps them until they re-authenticate, which by default is never. A changed password keeps its connections, because
 * password rotation relies on that. The work is done when a credential changes, and never for a request.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Connection } from '../../connections/connection.ts';
import type { DelegationToken } from '../../metadata/security-image.ts';

export type UsedCredential =
  /** `key` is the `scramKey`. */
  | { readonly kind: 'password'; readonly user: string; readonly key: string }
  | { readonly kind: 'token'; readonly user: string; readonly id: string };

interface Credentials {
  /** From the last successful authentication. */
  readonly accepted?: UsedCredential | undefined;
  /** From the exchange in progress, which has already read the credential and could still succeed with it. */
  readonly offered?: UsedCredential | undefined;
}

export interface CredentialWatchDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly token: (id: string) => DelegationToken | undefined;
  /** The SCRAM user that this node authenticates as when it connects to this listener on other nodes. */
  readonly nodeUser: (listener: string) => string | undefined;
}

/** Tokens also end without a change of the metadata, when their time is up. */
const TOKEN_CHECK_MS = 1000;
/** Time for the responses in flight, such as the one that tells administrators that they have deleted themselves. */
export const CLOSE_GRACE_MS = 2000;

export class CredentialWatch {
  readonly #dependencies: CredentialWatchDependencies;
  readonly #connections = new Map<Connection, Credentials>();
  #tokenTimer: Timer | undefined;

  constructor(dependencies: CredentialWatchDependencies) {
    this.#dependencies = dependencies;
  }

  /** Call it in the same turn in which the credential is read from the metadata. */
  onOffered(connection: Connection, credential: UsedCredential): void {
    const known = this.#connections.get(connection);
    this.#connections.set(connection, { ...known, offered: credential });
    if (known === undefined) connection.onClose(() => this.#connections.delete(connection));
    if (credential.kind !== 'token') return;
    const { clock } = this.#dependencies;
    this.#tokenTimer ??= clock.every(TOKEN_CHECK_MS, () => this.#checkTokens(), { keepsProcessAlive: false });
  }

  onAccepted(connection: Connection): void {
    const known = this.#connections.get(connection);
    if (known !== undefined) this.#connections.set(connection, { accepted: known.offered });
  }

  /** `keys` are those of `scramKey`. */
  onDeleted(keys: readonly string[]): void {
    if (keys.length === 0) return;
    const deleted = new Set(keys);
    this.#closeIf('its user was deleted', (credential, { peerRole, listenerName }) => {
      if (credential.kind !== 'password' || !deleted.has(credential.key)) return false;
      // Without these connections the cluster would lose its quorum, and nobody could create the user again.
      return peerRole !== 'node' || credential.user !== this.#dependencies.nodeUser(listenerName);
    });
  }

  #checkTokens(): void {
    const { clock, token } = this.#dependencies;
    const nowMs = clock.wallMs();
    this.#closeIf(
      'its delegation token was revoked or has expired',
      (credential) => credential.kind === 'token' && (token(credential.id)?.expirationTimestamp ?? 0) <= nowMs,
    );
  }

  #closeIf(reason: string, isRevoked: (credential: UsedCredential, connection: Connection) => boolean): void {
    const { clock, logger } = this.#dependencies;
    for (const [connection, { accepted, offered }] of this.#connections) {
      const revoked = [accepted, offered].find((each) => each !== undefined && isRevoked(each, connection));
      if (revoked === undefined) continue;
      const { remoteAddress: host, listenerName: listener } = connection;
      logger.info('Closing a connection', { reason, user: revoked.user, host, listener });
      this.#connections.delete(connection);
      // This also ends a waiting fetch.
      connection.close();
      clock.after(CLOSE_GRACE_MS, () => connection.destroy?.(), { keepsProcessAlive: false });
    }
  }

  close(): void {
    this.#tokenTimer?.cancel();
  }
}
