/**
 * Ensures that host-based ACLs are evaluated against the browser's address rather than the console's. A broker's
 * embedded console proves the browser's address on each connection. Where that is not possible, the user is only
 * admitted while no host-based ACL applies to them.
 */
import type { Admin } from '../../../client/public/admin/admin.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { isLoopback } from '../../../common/base/ip-address.ts';
import type { Channel } from '../../../common/network/channel.ts';
import { RequestError } from '../request-error.ts';
import type { Origin } from '../sender.ts';

/** `user` is undefined if only the brokers know the user's name. */
export type HostAcls =
  | {
      readonly kind: 'broker';
      /** Returns false if the remote broker does not confirm the address. */
      prove(channel: Channel, address: string): Promise<boolean>;
      /**
       * Returns headers that prove the address for one schema registry request, which must finish before `ended`
       * resolves.
       */
      proofHeaders?(address: string, ended: Promise<void>): Promise<Record<string, string>>;
      applyTo(user: string | undefined): boolean;
    }
  | {
      readonly kind: 'client';
      /** `admin` is the user's admin client. Rejects with a RequestError if the ACLs cannot be read. */
      applyTo(user: string | undefined, admin: Admin): Promise<boolean>;
    };

/** Whether an ACL makes the user's permissions depend on the client host. */
export function dependsOnHost(
  acl: { readonly principal: string; readonly host: string },
  user: string | undefined,
): boolean {
  return acl.host !== '*' && (user === undefined || acl.principal === 'User:*' || acl.principal === `User:${user}`);
}

export class AddressGuard {
  readonly #acls: HostAcls;
  readonly #user: string | undefined;
  readonly #address: string | undefined;
  readonly #peer: string;
  /** Open connections on which the broker sees the console's address instead of the browser's. */
  readonly #unproven = new Set<Channel>();
  /**
   * Why a connection was rejected since the last `check`. The client itself only reports that the broker is
   * unreachable.
   */
  rejection: RequestError | undefined;

  constructor(acls: HostAcls, user: string | undefined, { address, peer }: Origin) {
    this.#acls = acls;
    this.#user = user;
    this.#address = address;
    this.#peer = peer;
  }

  /**
   * Call this for each new connection, after authentication and before the first request. Closes the connection if it
   * rejects.
   */
  async admit(channel: Channel): Promise<void> {
    if (this.#acls.kind !== 'broker') return;
    try {
      // If the browser's address is unknown, `check` decides, and the broker logs show the peer address.
      if ((await this.#acls.prove(channel, this.#address ?? this.#peer)) || this.#address === undefined) return;
      if (this.#acls.applyTo(this.#user)) {
        this.rejection = cannotJudge(
          `the broker at ${formatEndpoint(channel)} does not confirm your address`,
          'All brokers must run this version of Sluice, and be able to reach this broker on its inter-broker listener.',
        );
        throw new SluiceError('CLUSTER_AUTHORIZATION_FAILED', this.rejection.message);
      }
    } catch (error) {
      void channel.close(0);
      throw error;
    }
    this.#unproven.add(channel);
    channel.onClose(() => this.#unproven.delete(channel));
  }

  /** Returns the address proof for a request to the built-in schema registry. */
  async proofHeaders(ended: Promise<void>): Promise<Record<string, string>> {
    if (this.#acls.kind !== 'broker') return {};
    return (await this.#acls.proofHeaders?.(this.#address ?? this.#peer, ended)) ?? {};
  }

  /** Call this before each browser request, because ACLs can change. Rejects with a RequestError. */
  async check(admin: Admin): Promise<void> {
    const [acls, user, address] = [this.#acls, this.#user, this.#address];
    this.rejection = undefined;
    if (acls.kind === 'client') {
      // A local browser is no different from a local client, which would have the console's address too.
      if ((address !== undefined && isLoopback(address)) || !(await acls.applyTo(user, admin))) return;
      throw cannotJudge(
        'the brokers see only the address of this console',
        'Use the console built into a Sluice broker.',
      );
    }
    if ((address !== undefined && this.#unproven.size === 0) || !acls.applyTo(user)) return;
    if (address === undefined) {
      throw cannotJudge(
        'a proxy hides your address',
        'Add the proxy to sluice.http.trusted.proxies, and configure it to send X-Forwarded-For.',
      );
    }
    // Close them, so that their replacements go through `admit`.
    await Promise.all([...this.#unproven].map((channel) => channel.close(0)));
  }
}

function cannotJudge(reason: string, remedy: string): RequestError {
  return new RequestError(403, 'ADDRESS_UNKNOWN', `Host-based ACLs apply to you, but ${reason}.`, remedy);
}
