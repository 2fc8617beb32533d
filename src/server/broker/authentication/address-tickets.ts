/**
 * Lets the console of a broker prove to any broker for which browser it connects, so that ACLs see the address of the browser.
 *
 * The console gets a random ticket from its own broker, in the same process, and shows it on the new connection. The broker at the
 * other end asks the issuer for the address, at the issuer's registered inter-broker listener. So a client never names an address,
 * and the brokers need no shared secret. A ticket works once.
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
/** Far more than the sessions of a console can open at a time. */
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

  /** Returns the address of a ticket of this broker, once. */
  redeem(secret: Buffer): string | null {
    if (secret.length !== SECRET_BYTES) return null;
    const key = secret.toString('hex');
    const address = this.#addresses.get(key) ?? null;
    this.#addresses.delete(key);
    return address;
  }

  /** Gives the connection the address of the ticket, and returns it. Null if its issuer does not confirm it. */
  async accept(connection: Pick<Connection, 'state'>, ticket: AddressTicket): Promise<string | null> {
    // One attempt for each connection limits the requests that a client can cause between brokers.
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
      .request(ticket.issuer, sluiceQuery, { addressTicket }, { lane: 'addressTickets', timeoutMs: REDEEM_TIMEOUT_MS })
      .catch(() => undefined);
    return response?.ticketAddress ?? null;
  }
}
