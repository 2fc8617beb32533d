/** Options of listeners and connections. */
import { ignored, refused } from '../effect.ts';
import { bool, className, INT_MAX, int, list, long, string } from '../option.ts';
import { JAVA_THREADS } from './reasons.ts';

/** Kafka also refuses idle times that are not longer than connection.failed.authentication.delay.ms. */
const idleTime = {
  accepts: (text: string) => Number(text) !== 0,
  allowed: 'a whole number of at least 1, or -1 for never',
};

export const networkOptions = {
  listeners: list(
    { default: 'PLAINTEXT://:9092' },
    'Addresses to listen on, as NAME://host:port. Without a host, all interfaces.',
  ),
  'advertised.listeners': list(
    { default: null },
    'Addresses that clients connect to. If unset, the same as listeners.',
  ),
  'listener.security.protocol.map': string(
    {
      default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    },
    'Security protocol of each listener, as NAME:PROTOCOL,NAME:PROTOCOL.',
  ),
  'inter.broker.listener.name': string(
    { default: null },
    'Listener that brokers use among themselves. If unset, the first one with the protocol of security.inter.broker.protocol.',
  ),
  'security.inter.broker.protocol': string(
    { default: 'PLAINTEXT', allowed: ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] },
    'Security protocol between brokers, if inter.broker.listener.name is unset.',
  ),
  'control.plane.listener.name': string(
    { default: null, effect: ignored('controllers and brokers use inter.broker.listener.name') },
    'Listener for the controller in older versions of Kafka.',
  ),
  'socket.send.buffer.bytes': int(
    // Not Kafka's 100 KiB: with 160 to 384 KiB, the broker waits for the socket less often, and the bytes in it stay in the CPU cache.
    { perListener: true, default: 327680, min: -1 },
    'Size of the send buffer of a connection (SO_SNDBUF). -1 leaves it to the system, which is better for links with high latency. Connections with TLS always leave it to the system. Needs the native module koffi.',
  ),
  'socket.receive.buffer.bytes': int(
    { default: 102400, effect: ignored('the system sizes these buffers by itself') },
    'Size of the receive buffer of a connection (SO_RCVBUF).',
  ),
  'socket.request.max.bytes': int({ perListener: true, default: 104857600, min: 1 }, 'Maximum size of a request.'),
  'socket.listen.backlog.size': int(
    { perListener: true, default: 50, min: 1 },
    'Maximum number of connections that wait to be accepted.',
  ),
  'socket.connection.setup.timeout.ms': long(
    {
      default: 10000,
      effect: ignored('a broker gives up a connection attempt to another one after 2 seconds and tries again'),
    },
    'How long a broker waits for a connection to another broker.',
  ),
  'socket.connection.setup.timeout.max.ms': long(
    {
      default: 30000,
      effect: ignored('a broker gives up a connection attempt to another one after 2 seconds and tries again'),
    },
    'Maximum of socket.connection.setup.timeout.ms, which grows with repeated failures.',
  ),
  'max.connections': int(
    { perListener: true, default: INT_MAX, min: 0, mode: 'cluster-wide' },
    'Maximum number of connections. Further clients wait until one closes. If there are several listeners, the one that brokers use accepts connections beyond it, and closes the least recently used connection of another listener instead.',
  ),
  'max.connections.per.ip': int(
    { default: INT_MAX, min: 0, mode: 'cluster-wide' },
    'Maximum number of connections from one address. Further ones are closed.',
  ),
  'max.connections.per.ip.overrides': string(
    { default: '', mode: 'cluster-wide' },
    'Values of max.connections.per.ip for single addresses or host names, as host:count,host:count.',
  ),
  'max.connection.creation.rate': int(
    { perListener: true, default: INT_MAX, min: 0, mode: 'cluster-wide' },
    'Maximum number of new connections per second. Further ones wait until they are served. If there are several listeners, it does not apply to the one that brokers use.',
  ),
  'connections.max.idle.ms': long(
    { perListener: true, default: 600000, check: idleTime },
    'Time without a request after which a connection is closed. -1 disables this limit.',
  ),
  'connection.failed.authentication.delay.ms': int(
    { perListener: true, default: 100, min: 0 },
    'Time before a failed authentication is answered.',
  ),
  'connections.max.reauth.ms': long(
    { perListener: true, default: 0 },
    'Time after which a client must authenticate again. 0 disables this limit.',
  ),
  'queued.max.request.bytes': long(
    { default: -1 },
    'Maximum size of all requests in memory. Above it, the broker stops reading from connections. If 0 or less, an eighth of the memory that the process may use, and at most 512 MiB.',
  ),
  'queued.max.requests': int(
    { default: 500, min: 1, effect: JAVA_THREADS },
    'Maximum number of requests that wait for the request threads of a Java broker.',
  ),
  'num.network.threads': int(
    { default: 3, min: 1, mode: 'cluster-wide', effect: JAVA_THREADS },
    'Number of network threads of a Java broker.',
  ),
  'sluice.unauthenticated.request.max.bytes': int(
    { perListener: true, default: 65536, min: 1024 },
    'Maximum size of a request before the client has authenticated.',
  ),
  'sluice.unauthenticated.connections.per.ip': int(
    { perListener: true, default: 1000, min: 1 },
    'Maximum number of connections from one address that have not finished their TLS handshake or their login yet.',
  ),
  'sluice.authentication.timeout.ms': int(
    { perListener: true, default: 10000, min: 1 },
    'Time within which a client must authenticate.',
  ),
  'sluice.shutdown.grace.ms': int(
    { default: 5000, min: 0 },
    'How long a broker that stops waits for requests in flight.',
  ),

  'quota.window.num': int({ default: 11, min: 1 }, 'Number of samples for client quotas.'),
  'quota.window.size.seconds': int({ default: 1, min: 1 }, 'Length of a sample for client quotas.'),
  'controller.quota.window.num': int({ default: 11, min: 1 }, 'Number of samples for controller mutation quotas.'),
  'controller.quota.window.size.seconds': int(
    { default: 1, min: 1 },
    'Length of a sample for controller mutation quotas.',
  ),
  'replication.quota.window.num': int({ default: 11, min: 1 }, 'Number of samples for replication throttles.'),
  'replication.quota.window.size.seconds': int({ default: 1, min: 1 }, 'Length of a sample for replication throttles.'),
  'alter.log.dirs.replication.quota.window.num': int(
    { default: 11, min: 1, effect: ignored('the throttle for moves between disks uses no sample windows') },
    'Number of samples for the limit of moves between log directories.',
  ),
  'alter.log.dirs.replication.quota.window.size.seconds': int(
    { default: 1, min: 1, effect: ignored('the throttle for moves between disks uses no sample windows') },
    'Length of a sample for the limit of moves between log directories.',
  ),
  'client.quota.callback.class': className(
    {
      default: null,
      effect: refused({
        why: 'Java classes do not run here, so clients would have other quotas',
        remedy: 'Remove it, and set quotas with sluice quotas.',
      }),
    },
    'Java class that computes client quotas.',
  ),
  'leader.replication.throttled.rate': long(
    { default: null, min: 0, mode: 'cluster-wide' },
    'Maximum bytes per second that this broker sends to throttled replicas. Replicas that are in sync are never throttled.',
  ),
  'follower.replication.throttled.rate': long(
    { default: null, min: 0, mode: 'cluster-wide' },
    'Maximum bytes per second that throttled replicas on this broker fetch.',
  ),
  'replica.alter.log.dirs.io.max.bytes.per.second': long(
    { default: null, min: 1, mode: 'cluster-wide' },
    'Maximum bytes per second for moves between log directories.',
  ),
  'unstable.api.versions.enable': bool(
    { default: false, effect: ignored('there are no unreleased versions') },
    'Whether unreleased API versions can be used.',
  ),
} as const;
