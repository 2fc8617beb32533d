/**
 * Keeps an application that forgot `tls` from sending its secrets over the network. SCRAM is exempt, because it never sends
 * the password.
 */
import { isLoopback } from '../../common/base/ip-address.ts';
import type { ChannelOptions } from '../../common/network/channel.ts';
import { OAUTHBEARER } from '../../common/security/sasl/oauthbearer.ts';
import { type Endpoint, formatEndpoint } from './bootstrap.ts';
import { invalidOption } from './errors.ts';

const SECRETS: Readonly<Record<string, string>> = { PLAIN: 'PLAIN password', [OAUTHBEARER]: 'bearer token' };

/** Applies to every connection, because a local bootstrap server may advertise remote brokers. Throws INVALID_OPTION. */
export function checkBrokerIsSafe(endpoint: Endpoint, { tls, sasl }: Pick<ChannelOptions, 'tls' | 'sasl'>): void {
  const secret = sasl && SECRETS[sasl.mechanism];
  if (secret === undefined || tls || isLoopback(endpoint.host)) return;
  throw invalidOption(
    `the ${secret} was not sent to ${formatEndpoint(endpoint)}, because it would cross the network in cleartext`,
    'Set tls: {} to encrypt the connection. If the listener has no TLS and you trust the network, set tls: false.',
  );
}

/** Throws INVALID_OPTION. */
export function checkTokenEndpointIsSafe({ protocol, hostname, origin }: URL): void {
  if (protocol === 'https:' || isLoopback(hostname)) return;
  throw invalidOption(
    `sasl.tokenEndpoint would send the client secret to ${origin} in cleartext`,
    'Use an https URL. If the brokers have no TLS either and you trust the network, set tls: false.',
  );
}
