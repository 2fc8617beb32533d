/** SASL OAUTHBEARER (RFC 7628): the client sends a token that an identity provider has issued. */
import { userPrincipal } from '../principal.ts';
import { type ClientExchange, SaslFailure, type ServerExchange, type ServerStep } from './exchange.ts';

export const OAUTHBEARER = 'OAUTHBEARER';

export interface BearerToken {
  readonly value: string;
  /** SASL extensions to send to the broker, keyed by name. */
  readonly extensions?: Readonly<Record<string, string>> | undefined;
}

export interface VerifiedToken {
  readonly user: string;
  readonly expiresAtMs: number;
}

/** Rejects with TokenRejected. */
export type TokenVerifier = (token: string) => Promise<VerifiedToken>;

export interface RejectionDetails {
  /** The user named in the token. */
  readonly user?: string;
  /** The scope that the token lacks. */
  readonly missingScope?: string;
  /** Whether the message is also sent to the client. Otherwise the client only learns that the token is invalid. */
  readonly isForClient?: boolean;
}

/** The message gives the reason for the broker log. It never contains the token. */
export class TokenRejected extends Error {
  override readonly name = 'TokenRejected';
  readonly details: RejectionDetails;

  constructor(message: string, details: RejectionDetails = {}) {
    super(message);
    this.details = details;
  }
}

const SEPARATOR = '\x01';
/** As in Kafka (`sasl.server.max.receive.size`). */
const MAX_MESSAGE_BYTES = 524_288;
const INVALID_CREDENTIALS = `Authentication failed due to invalid credentials with SASL mechanism ${OAUTHBEARER}`;

export class OAuthBearerServer implements ServerExchange {
  readonly #verify: TokenVerifier;
  #rejection: SaslFailure | undefined;

  constructor(verify: TokenVerifier) {
    this.#verify = verify;
  }

  /**
   * When a token is rejected, the client first receives an error status and replies with a separator. Only then does
   * the exchange fail.
   */
  async next(message: Buffer): Promise<ServerStep> {
    if (this.#rejection !== undefined) throw this.#rejection;
    const { token, authorizationId } = parseMessage(message);
    try {
      const { user, expiresAtMs } = await this.#verify(token);
      if (authorizationId !== '' && authorizationId !== user) {
        const problem =
          "Authentication failed: Client requested an authorization id that is different from the token's user";
        throw new SaslFailure(problem, user);
      }
      return { response: Buffer.alloc(0), principal: userPrincipal(user), expiresAtMs };
    } catch (error) {
      if (!(error instanceof TokenRejected)) throw error;
      const { user, missingScope: scope, isForClient = false } = error.details;
      const status = JSON.stringify({
        status: scope === undefined ? 'invalid_token' : 'insufficient_scope',
        scope,
        error_description: isForClient ? error.message : undefined,
      });
      this.#rejection = new SaslFailure(status, user, error.message);
      return { response: Buffer.from(status), refusal: this.#rejection };
    }
  }
}

/** For example `n,,\x01auth=Bearer TOKEN\x01name=value\x01\x01`. */
function parseMessage(message: Buffer): { readonly token: string; readonly authorizationId: string } {
  if (message.length > MAX_MESSAGE_BYTES) throw malformed(`the message has ${message.length} bytes`);
  const [header = '', ...rest] = message.toString().split(SEPARATOR);
  const [, authorizationId = ''] = /^n,(?:a=([^,]+))?,$/.exec(header) ?? [undefined, undefined];
  const pairs = rest.slice(0, -2);
  const isComplete = /^n,(?:a=[^,]+)?,$/.test(header) && rest.length > 2 && rest.at(-1) === '' && rest.at(-2) === '';
  const credentials = pairs.find((pair) => pair.startsWith('auth='));
  const token = /^auth=bearer +([\w~+/.-]+=*)$/i.exec(credentials ?? '')?.[1];
  if (!isComplete || token === undefined) throw malformed('the message is malformed');
  return { token, authorizationId: authorizationId.replaceAll('=2C', ',').replaceAll('=3D', '=') };
}

function malformed(reason: string): SaslFailure {
  return new SaslFailure(INVALID_CREDENTIALS, undefined, reason);
}

export class OAuthBearerClient implements ClientExchange {
  readonly #token: BearerToken;
  #isSent = false;

  constructor(token: BearerToken) {
    this.#token = token;
  }

  /** If the token is rejected, the client must send one more message before the broker reports the failure. */
  async next(challenge: Buffer): Promise<Buffer | undefined> {
    if (this.#isSent) return challenge.length === 0 ? undefined : Buffer.from(SEPARATOR);
    this.#isSent = true;
    const { value, extensions = {} } = this.#token;
    const pairs = [`auth=Bearer ${value}`, ...Object.entries(extensions).map(([name, each]) => `${name}=${each}`)];
    return Buffer.from(`n,,${SEPARATOR}${pairs.join(SEPARATOR)}${SEPARATOR}${SEPARATOR}`);
  }
}
