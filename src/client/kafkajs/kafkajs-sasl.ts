/** The `sasl` option of KafkaJS, which adds `aws` and custom mechanisms to the native ones. */

import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import type { SaslLogin } from '../../common/network/sasl-login.ts';
import { type ClientExchange, SaslFailure } from '../../common/security/sasl/exchange.ts';
import { loginWith, type SaslCredentials } from '../base/credentials.ts';
import { describePrivately } from '../base/private-errors.ts';
import { KafkaJSNotImplemented, KafkaJSSASLAuthenticationError } from './kafkajs-errors.ts';
import type { Logger } from './kafkajs-logger.ts';
import type { KafkaConfig, Mechanism, OauthbearerProviderResponse, SaslAuthenticateArgs } from './kafkajs-types.ts';

const LENGTH_BYTES = 4;

/**
 * Returns a function that returns the SASL settings for a new connection. As in KafkaJS, it reads the credentials each
 * time, so applications can rotate them. A custom `authenticationProvider` takes precedence.
 */
export function loginSourceOf(sasl: KafkaConfig['sasl'], logger: Logger): () => SaslLogin | undefined {
  // Applications pass null or false, as in `sasl: isSecured && { ... }`.
  if (!sasl) return () => undefined;
  const options = sasl as Partial<Mechanism & AwsOptions>;
  const mechanism = String(options.mechanism).toUpperCase();
  const { authenticationProvider } = options;
  if (typeof authenticationProvider === 'function') {
    return () => providedLogin({ mechanism, authenticationProvider }, logger);
  }
  if (mechanism === 'AWS') return () => ({ mechanism, begin: () => awsExchange(options) });
  if (PASSWORD_MECHANISMS.has(mechanism)) return () => loginWith(credentialsOf(sasl));
  // All connections share this instance, because it caches the last valid token.
  const bearer = loginWith(credentialsOf(sasl));
  return () => bearer;
}

interface AwsOptions {
  readonly authorizationIdentity: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

function awsExchange({ sessionToken = '', ...options }: Partial<AwsOptions>): ClientExchange {
  const names = ['authorizationIdentity', 'accessKeyId', 'secretAccessKey'] as const;
  const missing = names.find((name) => !options[name]);
  if (missing !== undefined) throw new SaslFailure(`SASL AWS-IAM: Missing ${missing}`);
  const messages = [Buffer.from([...names.map((name) => options[name]), sessionToken].join('\0'))];
  return { next: async () => messages.shift() };
}

/** The program's messages begin with their length, like the raw SASL tokens that older brokers expect. */
function providedLogin({ mechanism, authenticationProvider }: Mechanism, logger: Logger): SaslLogin {
  return {
    mechanism,
    authenticate: async (send, { host, port }) => {
      let lastResponse: Promise<Buffer> | undefined;
      const saslAuthenticate = async <Result>({ request, response }: SaslAuthenticateArgs<Result>) => {
        lastResponse = send(Buffer.from(await request.encode()).subarray(LENGTH_BYTES));
        const received = await lastResponse;
        if (response === undefined) return undefined;
        const length = Buffer.alloc(LENGTH_BYTES);
        length.writeInt32BE(received.length);
        return response.parse(await response.decode(Buffer.concat([length, received])));
      };
      const namespace = logger.namespace(`SaslAuthenticator-${mechanism}`);
      try {
        await authenticationProvider({ host, port, logger: namespace, saslAuthenticate }).authenticate();
      } catch (error) {
        // The provider has failed to get its credentials, like a token function that throws.
        if (lastResponse === undefined) {
          const message = `cannot get credentials for ${mechanism}: ${describePrivately('authenticationProvider', error)}`;
          throw new SluiceError('AUTHENTICATION_FAILED', message, { retriable: true });
        }
        // Providers wrap errors, which would make a lost connection look like rejected credentials.
        await lastResponse;
        throw error instanceof SaslFailure ? error : new SaslFailure(hideSecrets(messageOf(error)));
      }
    },
  };
}

const PASSWORD_MECHANISMS = new Set(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']);

/** As in kafkajs, the names of mechanisms are in lower case. */
function credentialsOf(sasl: object): SaslCredentials {
  const { mechanism, username = '', password = '', oauthBearerProvider: provider } = sasl as AnyCredentials;
  const name = String(mechanism).toUpperCase();
  if (PASSWORD_MECHANISMS.has(name)) return { mechanism: name, username, password };
  if (name !== 'OAUTHBEARER') throw new KafkaJSNotImplemented(`SASL mechanism ${mechanism} is not supported`);
  if (typeof provider !== 'function') throw new KafkaJSSASLAuthenticationError('Missing OAuth bearer token provider');
  return { mechanism: name, token: () => provider.call(sasl) };
}

interface AnyCredentials {
  readonly mechanism?: string;
  readonly username?: string;
  readonly password?: string;
  readonly oauthBearerProvider?: () => Promise<OauthbearerProviderResponse>;
}
