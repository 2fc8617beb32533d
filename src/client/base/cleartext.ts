/**
 * Keeps an application that forgot `tls` from sending its secrets over the network. SCRAM is exempt, because it never sends
 * the password.
 */
import { isIP } from 'node:net';
import { SluiceError } from '../../common/base/errors.ts';
import { isLoopback } from '../../common/base/ip-address.ts';
import type { Channel } from '../../common/network/channel.ts';
import type { SaslLogin } from '../../common/network/sasl-login.ts';
import { OAUTHBEARER } from '../../common/security/sasl/oauthbearer.ts';
import { formatEndpoint } from './bootstrap.ts';
import { invalidOption } from './errors.ts';

const SECRETS: Readonly<Record<string, string>> = { PLAIN: 'PLAIN password', [OAUTHBEARER]: 'bearer token' };

/**
 * Applies to every connection without TLS, because a local bootstrap server may advertise remote brokers. A host name such as
 * `kafka` often leads to loopback in development, so the connection's address decides. Throws INVALID_OPTION.
 */
export function checkBrokerIsSafe(channel: Channel, { mechanism }: SaslLogin): void {
  const { host, remoteAddress = host } = channel;
  const secret = SECRETS[mechanism];
  if (secret === undefined || isLoopback(host) || isLoopback(remoteAddress)) return;
  const broker = formatEndpoint(channel);
  // A connection that was reset at once has no address.
  if (isIP(remoteAddress) === 0)
    throw new SluiceError('BROKER_DISCONNECTED', `the broker at ${broker} closed the connection`, { retriable: true });
  throw invalidOption(
    `the ${secret} was not sent to ${broker}, because it would cross the network in cleartext`,
    'Set tls: {} to encrypt the connection. If the listener has no TLS and you trust the network, set tls: false.',
  );
}

/** Throws INVALID_OPTION. */
export function checkTokenEndpointIsSafe({ protocol, hostname, origin }: URL): void {
  if (protocol === 'https:' || isLoopback(hostname)) return;
  throw invalidOption(
    `sasl.tokenEndpoint would send the client secret to ${origin} in cleartext`,
    'Use an https URL. If you trust the network to the identity provider, set sasl.allowHttp: true.',
  );
}
