import type { Clock } from '../../base/clock.ts';
import { SluiceError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/units.ts';
import type { BrokerEndpoint, MetadataImage } from '../../metadata/image.ts';
import { type Channel, type ChannelOptions, connect } from '../../network/channel.ts';
import type { Transport } from '../../network/transport.ts';

export interface BrokerConnectorOptions {
  readonly brokerId: BrokerId;
  readonly requestTimeoutMs: number;
  /** The name of the inter-broker listener. */
  readonly listener: string;
  /** The listener of controllers that have a fixed address. Default: the inter-broker listener. */
  readonly controllerListener?: string | undefined;
}

export interface BrokerConnectorDependencies {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly image: () => MetadataImage;
  /** How to connect to a listener of another broker. Default: without TLS and SASL. */
  readonly security?: (listener: string) => Pick<ChannelOptions, 'tls' | 'sasl'>;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Brokers share a network that responds within milliseconds. */
const CONNECT_TIMEOUT_MS = 2000;

/** Connects to other brokers. Every call opens a new channel, which the caller must close. */
export class BrokerConnector {
  readonly #options: BrokerConnectorOptions;
  readonly #dependencies: BrokerConnectorDependencies;
  readonly #attempts = new Set<AbortController>();
  readonly #channels = new Set<Channel>();
  #isClosed = false;

  constructor(options: BrokerConnectorOptions, dependencies: BrokerConnectorDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Rejects with BROKER_NOT_AVAILABLE if the broker is not registered, or with an error of `connect`. */
  async connectToBroker(brokerId: BrokerId): Promise<Channel> {
    const endpoint = this.#endpointOf(brokerId);
    if (endpoint === undefined) {
      throw new SluiceError('BROKER_NOT_AVAILABLE', `broker ${brokerId} is not registered`, { retriable: true });
    }
    return this.#connect(endpoint, endpoint.name);
  }

  /** Connects to the inter-broker listener of a broker that may not be registered. */
  connectToBrokerAddress(address: Address): Promise<Channel> {
    return this.#connect(address, this.#options.listener);
  }

  /** Connects to a controller. */
  connectToAddress(address: Address): Promise<Channel> {
    return this.#connect(address, this.#options.controllerListener ?? this.#options.listener);
  }

  /** Makes the pending calls reject. A node that hangs would keep them waiting for the login until the request timeout. */
  stopAttempts(): void {
    for (const attempt of this.#attempts) attempt.abort();
  }

  /** Closes the channels whose callers still wait for a response. Later calls reject with CHANNEL_CLOSED. */
  close(): void {
    this.#isClosed = true;
    this.stopAttempts();
    for (const channel of this.#channels) void channel.close();
  }

  async #connect({ host, port }: Address, listener: string): Promise<Channel> {
    if (this.#isClosed) throw new SluiceError('CHANNEL_CLOSED', 'the broker has stopped');
    const { brokerId, requestTimeoutMs } = this.#options;
    const { clock, transport, security } = this.#dependencies;
    const attempt = new AbortController();
    this.#attempts.add(attempt);
    try {
      const channel = await connect(
        {
          ...security?.(listener),
          host,
          port,
          clientId: `broker-${brokerId}`,
          requestTimeoutMs,
          connectTimeoutMs: CONNECT_TIMEOUT_MS,
          signal: attempt.signal,
        },
        { clock, transport },
      );
      this.#channels.add(channel);
      channel.onClose(() => this.#channels.delete(channel));
      if (this.#isClosed) void channel.close();
      return channel;
    } finally {
      this.#attempts.delete(attempt);
    }
  }

  #endpointOf(brokerId: BrokerId): BrokerEndpoint | undefined {
    const endpoints = this.#dependencies.image().brokers.get(brokerId)?.endpoints;
    return endpoints?.find(({ name }) => name === this.#options.listener) ?? endpoints?.[0];
  }
}
