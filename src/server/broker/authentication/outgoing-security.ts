/** TLS and SASL for connections to other brokers and controllers, from the settings of the target listener. */

import type { Clock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Random } from '../../../common/base/random.ts';
import type { ChannelOptions } from '../../../common/network/channel.ts';
import { bearerLogin, type TokenSource } from '../../../common/network/oauth/bearer-login.ts';
import { sendHttpRequest } from '../../../common/network/oauth/http-request.ts';
import { tokenSourceOf } from '../../../common/network/oauth/token-settings.ts';
import type { SaslLogin } from '../../../common/network/sasl-login.ts';
import { createClientExchange } from '../../../common/security/sasl/client-exchange.ts';
import { OAUTHBEARER } from '../../../common/security/sasl/oauthbearer.ts';
import { isScramMechanism, type ScramMechanism } from '../../../common/security/sasl/scram-keys.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { securityProtocols, usesSasl, usesTls } from '../../config/listeners.ts';
import { jaasEntry, SASL_MECHANISMS } from './sasl-settings.ts';
import { interBrokerTls } from './tls-settings.ts';
import { loginSettings } from './token-settings.ts';

export interface OutgoingSecurityDependencies {
  readonly fileSystem: Pick<FileSystem, 'readFile'>;
  readonly random: Random;
  readonly clock: Clock;
  /** Shared by all connections, because each source keeps its token while it is valid. */
  readonly tokenSources: Map<string, TokenSource>;
}

/** Throws SluiceError INVALID_CONFIG or KEY_STORE_UNREADABLE. */
export function outgoingSecurity(
  config: BrokerConfig,
  listener: string,
  dependencies: OutgoingSecurityDependencies,
): Pick<ChannelOptions, 'tls' | 'sasl'> {
  const protocols = securityProtocols(config);
  const protocol = typeof protocols === 'string' ? undefined : protocols.get(listener);
  if (protocol === undefined) return {};
  return {
    ...(usesTls(protocol) ? { tls: interBrokerTls(config, listener, dependencies.fileSystem) } : {}),
    ...(usesSasl(protocol) ? { sasl: saslLogin(config, listener, dependencies) } : {}),
  };
}

/** The credentials with which this node authenticates to `listener` on other nodes. Undefined unless it uses SCRAM. */
export function scramCredentialsAt(
  config: BrokerConfig,
  listener: string,
): { readonly mechanism: ScramMechanism; readonly username: string; readonly password: string } | undefined {
  const protocols = securityProtocols(config);
  const protocol = typeof protocols === 'string' ? undefined : protocols.get(listener);
  const mechanism = config.getForListener(listener, mechanismOption(config, listener)).toUpperCase();
  if (protocol === undefined || !usesSasl(protocol) || !isScramMechanism(mechanism)) return undefined;
  try {
    const { options } = jaasEntry(config, listener, mechanism);
    const [username, password] = [options.get('username'), options.get('password')];
    return username && password ? { mechanism, username, password } : undefined;
  } catch (error) {
    // A single node needs no credentials. In a larger cluster, the error is reported on connecting.
    if (error instanceof SluiceError) return undefined;
    throw error;
  }
}

function mechanismOption(config: BrokerConfig, listener: string) {
  const isController = config.get('controller.listener.names').includes(listener);
  return isController ? 'sasl.mechanism.controller.protocol' : 'sasl.mechanism.inter.broker.protocol';
}

function saslLogin(config: BrokerConfig, listener: string, dependencies: OutgoingSecurityDependencies): SaslLogin {
  const option = mechanismOption(config, listener);
  const mechanism = config.getForListener(listener, option).toUpperCase();
  if (!SASL_MECHANISMS.includes(mechanism)) {
    throw new SluiceError('INVALID_CONFIG', `${option}=${mechanism}: is not supported`, {
      remedy: `Set it to one of ${SASL_MECHANISMS.join(', ')}.`,
    });
  }
  if (mechanism === OAUTHBEARER) return bearerLogin(tokenSource(config, listener, dependencies));
  const { options } = jaasEntry(config, listener, mechanism);
  const [username, password] = [options.get('username'), options.get('password')];
  if (username === undefined || password === undefined) {
    const name = `listener.name.${listener.toLowerCase()}.${mechanism.toLowerCase()}.sasl.jaas.config`;
    throw new SluiceError('INVALID_CONFIG', `${name}: has no username and password for connections to other brokers`);
  }
  return { mechanism, begin: () => createClientExchange({ mechanism, username, password }, dependencies) };
}

function tokenSource(config: BrokerConfig, listener: string, dependencies: OutgoingSecurityDependencies): TokenSource {
  const { tokenSources } = dependencies;
  // Secrets in `sasl.jaas.config` can change while the broker runs.
  const key = `${listener} ${config.getForListener(listener, 'sasl.jaas.config', OAUTHBEARER)}`;
  return tokenSources.getOrInsertComputed(key, () =>
    tokenSourceOf(loginSettings(config, listener), { ...dependencies, send: sendHttpRequest }),
  );
}
