/**
 * Lets a broker's console prove to any broker which browser it is acting for, so that ACLs see the browser's address.
 *
 * The console gets a random ticket from its own broker, in the same process, and presents it on the new connection. The
 * receiving broker asks the issuer for the address over the issuer's registered inter-broker listener. A client
 * therefore never supplies an address, and the brokers need no shared secret. Tickets are single-use.
 */
import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import type { Random } from '../../../common/base/random.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import type { Connection } from '../../connections/connection.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import { sessionKey } from '../../connections/session-slots.ts';
import { setClientAddress } from '../requests/connection-principal.ts';

export interface AddressTicket {
  readonly issuer: BrokerId;
  readonly secret: Buffer;
}

const SECRET_BYTES = 32;
/** Far more than a console's sessions can hold at once. */
const MAX_TICKETS = 100_000;
const REDEEM_TIMEOUT_MS = 3000;
const HAS_SHOWN_TICKET = sessionKey<true>('hasShownTicket');

export class AddressTickets {
  readonly #brokerId: BrokerId;
  readonly #random: Random;
  readonly #brokers: Nodes<BrokerId>;
  /** By secret. */
  readonly #addresses = new Map<string, string>();

  constructor(brokerId: BrokerId, { random, brokers }: { readonly random: Random; readonly brokers: Nodes<BrokerId> }) {
    this.#brokerId = brokerId;
    this.#random = random;
    this.#brokers = brokers;
  }

  /** The ticket is valid until `use` settles. */
  async withTicket<T>(address: string, use: (ticket: AddressTicket) => Promise<T>): Promise<T> {
    assert(this.#addresses.size < MAX_TICKETS);
    const secret = this.#random.bytes(SECRET_BYTES);
    this.#addresses.set(secret.toString('hex'), address);
    try {
      return await use({ issuer: this.#brokerId, secret });
    } finally {
      this.#addresses.delete(secret.toString('hex'));
    }
  }

  /** Consumes a ticket that this broker issued and returns its address. */
  redeem(secret: Buffer): string | null {
    if (secret.length !== SECRET_BYTES) return null;
    const key = secret.toString('hex');
    const address = this.#addresses.get(key) ?? null;
    this.#addresses.delete(key);
    return address;
  }

  /**
   * Assigns the ticket's address to the connection and returns it. Returns null if the issuer does not confirm the
   * ticket.
   */
  async accept(connection: Pick<Connection, 'state'>, ticket: AddressTicket): Promise<string | null> {
    // Allowing one attempt per connection limits the inter-broker requests that a client can trigger.
    if (connection.state.get(HAS_SHOWN_TICKET) === true || ticket.secret.length !== SECRET_BYTES) return null;
    connection.state.set(HAS_SHOWN_TICKET, true);
    const address = ticket.issuer === this.#brokerId ? this.redeem(ticket.secret) : await this.#askIssuer(ticket);
    if (address === null || isIP(address) === 0) return null;
    setClientAddress(connection, address);
    return address;
  }

  async #askIssuer(ticket: AddressTicket): Promise<string | null> {
    const addressTicket = { ...ticket, isFromBroker: true };
    const response = await this.#brokers
      .request(
        ticket.issuer,
        sluiceQuery,
        { addressTicket },
        { connectionClass: 'addressTickets', timeoutMs: REDEEM_TIMEOUT_MS },
      )
      .catch(() => undefined);
    return response?.ticketAddress ?? null;
  }
}
