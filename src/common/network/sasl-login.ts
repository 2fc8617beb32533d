/** Authenticates a new connection to a broker with SASL. */
import { formatEndpoint } from '../base/endpoint.ts';
import { SluiceError } from '../base/errors.ts';
import { saslAuthenticate } from '../protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../protocol/apis/sasl-handshake.ts';
import { ErrorCode, errorMessage } from '../protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/schema.ts';
import { brokerClockIn } from '../security/oauth/token-times.ts';
import { type ClientExchange, SaslFailure } from '../security/sasl/exchange.ts';
import { OAUTHBEARER } from '../security/sasl/oauthbearer.ts';

/** The part of a channel that authentication needs. */
interface RequestChannel {
  readonly host: string;
  readonly port: number;
  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
  ): Promise<DecodedFields<Res>>;
}

export type SaslLogin = {
  readonly mechanism: string;
} & (
  | {
      /** Called for each connection. */
      readonly begin: () => ClientExchange | Promise<ClientExchange>;
    }
  | {
      /** Exchanges the messages itself. Rejects with a SaslFailure. */
      readonly authenticate: (
        send: SendMessage,
        broker: { readonly host: string; readonly port: number },
      ) => Promise<void>;
    }
);

/** Sends a message of the mechanism and resolves with the answer. Rejects with a SaslFailure. */
type SendMessage = (message: Buffer) => Promise<Buffer>;

/** The token or credential issuer failed, so trying another broker would not help. */
export class IssuerError extends SluiceError {}

/** Brokers since Kafka 2.2 have these versions. */
const HANDSHAKE_VERSION = 1;
const AUTHENTICATE_VERSION = 1;

/**
 * Returns how long the session lasts; 0 for no limit. Rejects with SluiceError AUTHENTICATION_FAILED, or with an error of the
 * channel.
 */
export async function logIn(channel: RequestChannel, login: SaslLogin): Promise<number> {
  const { mechanism } = login;
  const broker = formatEndpoint(channel);
  const handshake = await channel.request(saslHandshake, HANDSHAKE_VERSION, { mechanism });
  if (handshake.errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM) {
    throw failed(`the broker at ${broker} does not accept ${mechanism}`, {
      remedy: `Use one of its mechanisms: ${handshake.mechanisms.join(', ')}.`,
    });
  }
  if (handshake.errorCode !== ErrorCode.NONE) {
    const reason = errorMessage(handshake.errorCode as ErrorCode);
    throw failed(`the broker at ${broker} does not use SASL on this port: ${reason}`, {
      remedy: 'Connect without SASL, or to another port.',
    });
  }
  try {
    return await exchangeMessages(channel, login);
  } catch (error) {
    if (!(error instanceof SaslFailure)) throw error;
    const isToken = mechanism === OAUTHBEARER;
    const reason = isToken ? tokenRejection(error.message) : error.message;
    const tokenRemedy = brokerClockIn(reason) === undefined ? CHECK_TOKEN : CHECK_CLOCKS;
    const remedy = isToken ? tokenRemedy : CHECK_CREDENTIALS;
    throw failed(`authentication failed at ${broker}: ${reason}`, { remedy });
  }
}

const CHECK_CREDENTIALS = 'Check the username, password and SASL mechanism.';
const CHECK_TOKEN = "Check the token's issuer, audience and expiry. The broker log gives the reason.";
const CHECK_CLOCKS = 'Synchronize the clocks of the identity provider and the broker. Get a new token if it is old.';

/** Brokers describe a rejected token in JSON (RFC 7628). */
function tokenRejection(message: string): string {
  try {
    const { status, scope, error_description: description } = JSON.parse(message) as Readonly<Record<string, unknown>>;
    return [status, scope, description].filter((each) => typeof each === 'string').join(': ') || message;
  } catch {
    return message;
  }
}

async function exchangeMessages(channel: RequestChannel, login: SaslLogin): Promise<number> {
  let lifetimeMs = 0;
  const send: SendMessage = async (authBytes) => {
    const response = await channel.request(saslAuthenticate, AUTHENTICATE_VERSION, { authBytes });
    if (response.errorCode !== ErrorCode.NONE) {
      throw new SaslFailure(response.errorMessage ?? errorMessage(response.errorCode as ErrorCode));
    }
    lifetimeMs = response.sessionLifetimeMs;
    return response.authBytes;
  };
  if ('authenticate' in login) await login.authenticate(send, channel);
  else {
    const exchange = await login.begin();
    let message = await exchange.next(Buffer.alloc(0));
    while (message !== undefined) message = await exchange.next(await send(message));
  }
  return lifetimeMs;
}

function failed(message: string, options: { readonly remedy: string }): SluiceError {
  return new SluiceError('AUTHENTICATION_FAILED', message, options);
}
