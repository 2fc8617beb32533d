/**
 * Clock, randomness and network of a client. Simulations replace them, to run a whole cluster with its clients in one
 * process.
 */
import { type Clock, systemClock } from '../common/base/clock.ts';
import { type Random, systemRandom } from '../common/base/random.ts';
import { type Channel, type ChannelOptions, connect } from '../common/network/channel.ts';
import { withCertificateProblem } from './certificate-errors.ts';
import type { FindCodec } from './external-codec.ts';

export interface ClientDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly connect: (options: ChannelOptions) => Promise<Channel>;
  readonly findCodec?: FindCodec;
}

/** Connects with errors that say what is wrong with a certificate. */
export function connectorOf(network: Parameters<typeof connect>[1]): ClientDependencies['connect'] {
  return (options) =>
    connect(options, network).catch((error: unknown) => {
      throw withCertificateProblem(error, options);
    });
}

/** The real clock, randomness and sockets. */
export const systemDependencies: ClientDependencies = {
  clock: systemClock,
  random: systemRandom,
  connect: connectorOf({ clock: systemClock }),
};
