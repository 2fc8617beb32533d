/** The steps of an authentication with SASL. Each mechanism implements both sides as a state machine without sockets. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { Principal } from '../principal.ts';

export interface ServerStep {
  readonly response: Buffer;
  /** The user, after the last message of the client. */
  readonly principal?: Principal;
  /** When the credentials expire, if they do. */
  readonly expiresAtMs?: number;
  /** Why the credentials are refused. The exchange fails with the next message. */
  readonly refusal?: SaslFailure;
}

/** The side of the broker. */
export interface ServerExchange {
  /** Handles the next message of the client. Rejects with a SaslFailure. */
  next(message: Buffer): Promise<ServerStep>;
}

/** The side of a client, or of a broker that connects to another one. */
export interface ClientExchange {
  /** Returns the next message for the broker. `challenge` is empty at first. Undefined after the last response. */
  next(challenge: Buffer): Promise<Buffer | undefined>;
}

/** The credentials are wrong, or a message is malformed. The message is for the client and contains no secret. */
export class SaslFailure extends Error {
  override readonly name = 'SaslFailure';
  /** For the log of the broker. */
  readonly user: string | undefined;
  /** For the log of the broker, if clients get no details. */
  readonly reason: string;

  constructor(message: string, user?: string, reason: string = message) {
    super(message);
    this.user = user;
    this.reason = reason;
  }
}

/** Compares texts in a time that depends on neither of them. */
export function isSameSecret(one: string, other: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(one), digest(other));
}
