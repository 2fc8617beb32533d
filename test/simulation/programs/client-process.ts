/** The process of one member or producer. It counts what its client holds, so that bounds can be checked from outside. */
import type { ClientDependencies } from '../../../src/client/cluster/dependencies.ts';
import type { KafkaConfig } from '../../../src/client/kafkajs/index.ts';
import type { Kafka } from '../../../src/client/kafkajs/kafka.ts';
import type { Client, ClientOptions } from '../../../src/client/public/client.ts';
import type { Clock, Timer } from '../../../src/common/base/clock.ts';
import type { Transport } from '../../../src/common/network/transport.ts';
import { HostedService } from '../../harness/protocol/hosted-service.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { SimulatedSocket } from '../network-socket.ts';
import { BROKER_PORT, PASSWORD, USERS } from '../node-properties.ts';
import { SimulatedProcess } from '../process.ts';
import { type ClientLibrary, CURRENT_CLIENT } from './client-library.ts';
import { limitSocket } from './limited-service.ts';
import type { ServiceLimit } from './program.ts';

/** So few that one consumer meets the limit. */
const AUTHENTICATIONS_PER_SECOND = 1;

export class ClientProcess extends SimulatedProcess {
  /** Pending timers of the client. */
  readonly timers = new Set<Timer>();
  serviceLimit: ServiceLimit | undefined;
  /** New connections to the first host reach the second. */
  misroute: { readonly from: string; readonly to: string } | undefined;
  oversizedRequests = 0;
  /** A request without records is one write. */
  writes = 0;
  receivedBytes = 0;
  readonly service: HostedService;
  readonly #usesTokens: boolean;
  readonly #world: ClusterWorld;
  readonly #library: ClientLibrary;
  readonly #dependencies: ClientDependencies;
  readonly #sockets: SimulatedSocket[] = [];

  constructor(world: ClusterWorld, name: string, { usesTokens = false, library = CURRENT_CLIENT } = {}) {
    super(name, world.clock);
    this.#world = world;
    this.#library = library;
    this.#usesTokens = usesTokens;
    this.service = new HostedService(() => world.clock.wallMs(), AUTHENTICATIONS_PER_SECOND);
    const network = { clock: this.#countingClock(), transport: this.#countingTransport() };
    this.#dependencies = { ...network, random: world.randomFor(name), connect: library.connectorOf(network) };
  }

  get openSockets(): SimulatedSocket[] {
    return this.#sockets.filter(({ isOpen }) => isOpen);
  }

  client(overrides: Partial<ClientOptions> = {}): Client {
    const sasl = { mechanism: 'OAUTHBEARER', token: () => this.service.tokenOf(USERS.operator) } as const;
    // The simulated network has no TLS. The previous release rejects `tls: false`, and does not need it.
    const cleartext = this.#library === CURRENT_CLIENT && ({ tls: false } as const);
    return new this.#library.Client(
      this.#simulated({ ...this.#optionsWith('PLAIN'), ...(this.#usesTokens && { sasl }), ...cleartext, ...overrides }),
    );
  }

  kafka(overrides: Partial<KafkaConfig> = {}): Kafka {
    const print = ({ log }: { log: { message: string } }): void => this.#world.trace.note(this.host, log.message);
    const oauthBearerProvider = async () => ({ value: this.service.tokenOf(USERS.operator) });
    const login = this.#usesTokens && { sasl: { mechanism: 'oauthbearer', oauthBearerProvider } as const };
    return new this.#library.Kafka(
      this.#simulated({ ...this.#optionsWith('plain'), ...login, logCreator: () => print, ...overrides }),
    );
  }

  /** No timer or socket callback runs until `ms` have passed and the code that follows returns to the event loop. */
  async block(ms: number): Promise<void> {
    this.suspend();
    await new Promise<void>((resolve) => this.#world.clock.after(ms, resolve));
    this.resume();
  }

  override kill(): void {
    super.kill();
    this.#world.network.kill(this);
  }

  #optionsWith<Mechanism extends string>(mechanism: Mechanism) {
    const { brokers, layout } = this.#world;
    return {
      brokers: brokers.map(({ name }) => `${name}:${BROKER_PORT}`),
      clientId: this.host,
      ...(layout.security === 'secured' ? { sasl: { mechanism, username: USERS.operator, password: PASSWORD } } : {}),
    };
  }

  #simulated<Options extends object>(options: Options): Options {
    this.#library.simulatedDependencies.set(options, this.#dependencies);
    return options;
  }

  #countingClock(): Clock {
    const start = (kind: 'after' | 'every', ms: number, callback: () => void): Timer => {
      const timer = this.clock[kind](ms, () => {
        // It may have been cancelled while it was due in a frozen process.
        if (kind === 'after' ? this.timers.delete(timer) : this.timers.has(timer)) callback();
      });
      this.timers.add(timer);
      return {
        cancel: () => {
          this.timers.delete(timer);
          timer.cancel();
        },
      };
    };
    return {
      ...this.clock,
      after: (ms, callback) => start('after', ms, callback),
      every: (ms, callback) => start('every', ms, callback),
    };
  }

  #countingTransport(): Transport {
    const transport = this.#world.network.transportOf(this);
    const connect: Transport['connect'] = (address, listener) => {
      const host = address.host === this.misroute?.from ? this.misroute.to : address.host;
      const socket = transport.connect({ ...address, host }, listener) as SimulatedSocket;
      if (this.serviceLimit !== undefined)
        limitSocket(socket, this.serviceLimit, this.#world.clock, () => this.oversizedRequests++);
      const write = socket.write.bind(socket);
      const onArrival = socket.onArrival.bind(socket);
      socket.write = (bytes, flushed) => {
        this.writes++;
        const outcome = this.service.intercept(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
        if (outcome === 'pass') return write(bytes, flushed);
        this.#world.clock.after(0, () => onArrival(outcome === 'cut' ? 'reset' : outcome));
        return true;
      };
      socket.onArrival = (segment) => {
        this.receivedBytes += segment.length;
        onArrival(segment);
      };
      this.#sockets.push(socket);
      return socket;
    };
    return { ...transport, connect };
  }
}
