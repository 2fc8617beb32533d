/**
 * Starts RabbitMQ, ActiveMQ and Redis from their Debian packages, on free loopback ports and with all files in a temporary
 * directory. RabbitMQ and ActiveMQ otherwise have their default settings.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createWriteStream, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { JVM_FLAGS } from '../../test/harness/kafka/apache-kafka.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { endChild, endWithThisProcess } from '../../test/harness/system/program.ts';
import { findCommand } from '../../test/harness/system/toolchain.ts';

export interface QueueBroker {
  readonly pid: number;
  readonly port: number;
  /** Stops the processes and deletes their files. */
  remove(): Promise<void>;
}

export interface QueueSystem {
  readonly label: string;
  /** Why the system cannot be started, or undefined if it can. */
  missing(): string | undefined;
  start(): Promise<QueueBroker>;
}

/** The script that starts a node. The command in PATH would change the user. */
const RABBITMQ_SERVER = '/usr/lib/rabbitmq/bin/rabbitmq-server';
const ACTIVEMQ_HOME = '/usr/share/activemq';
const ACTIVEMQ_LAUNCHER = join(ACTIVEMQ_HOME, 'bin', 'activemq.jar');
const STOP_GRACE_MS = 15_000;

export const rabbitMq: QueueSystem = {
  label: 'RabbitMQ',
  missing: () => {
    if (!existsSync(RABBITMQ_SERVER)) return 'RabbitMQ is not installed: apt-get install rabbitmq-server';
    return findCommand('epmd') === undefined ? 'RabbitMQ needs epmd, which is not installed' : undefined;
  },
  start: startRabbitMq,
};

export const activeMq: QueueSystem = {
  label: 'ActiveMQ',
  missing: () => (existsSync(ACTIVEMQ_LAUNCHER) ? undefined : 'ActiveMQ is not installed: apt-get install activemq'),
  start: startActiveMq,
};

export const redis: QueueSystem = {
  label: 'Redis',
  missing: () => (findCommand('redis-server') ? undefined : 'Redis is not installed: apt-get install redis-server'),
  start: startRedis,
};

/** With the append-only file, which is synced once a second, and without snapshots. */
async function startRedis(): Promise<QueueBroker> {
  const [port] = (await unusedPorts(1)) as [number];
  const home = makeTemporaryDirectory('sluice-bench-redis');
  const parameters = ['--bind', '127.0.0.1', '--port', String(port), '--appendonly', 'yes', '--save', ''];
  const started = launch('redis-server', parameters, { home, port, environment: process.env });
  await started.serving;
  return { pid: started.child.pid!, port, remove: () => remove([started.child], home) };
}

async function startRabbitMq(): Promise<QueueBroker> {
  const [port, distributionPort, nameServerPort] = (await unusedPorts(3)) as [number, number, number];
  const home = makeTemporaryDirectory('sluice-bench-rabbitmq');
  writeFileSync(join(home, 'rabbitmq.conf'), `listeners.tcp.1 = 127.0.0.1:${port}\n`);
  writeFileSync(join(home, 'enabled_plugins'), '[].\n');
  const environment = {
    ...process.env,
    HOME: home,
    // Without a name server of its own, Erlang starts one in the background that never stops.
    ERL_EPMD_PORT: String(nameServerPort),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    RABBITMQ_NODENAME: `bench${port}@localhost`,
    RABBITMQ_DIST_PORT: String(distributionPort),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_CONFIG_FILE: join(home, 'rabbitmq.conf'),
    RABBITMQ_ADVANCED_CONFIG_FILE: join(home, 'advanced.config'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(home, 'enabled_plugins'),
    RABBITMQ_CONF_ENV_FILE: join(home, 'environment'),
    RABBITMQ_MNESIA_BASE: join(home, 'data'),
    RABBITMQ_LOG_BASE: join(home, 'log'),
    RABBITMQ_LOGS: '-',
    // With this, the script replaces itself with the broker, so that the process id is the broker's.
    RUNNING_UNDER_SYSTEMD: 'true',
  };
  const nameServer = spawn(findCommand('epmd')!, ['-port', String(nameServerPort)], {
    env: environment,
    stdio: 'ignore',
  });
  endWithThisProcess(nameServer);
  try {
    const started = launch(RABBITMQ_SERVER, [], { home, port, environment });
    await started.serving;
    return { pid: started.child.pid!, port, remove: () => remove([started.child, nameServer], home) };
  } catch (error) {
    await remove([nameServer], home);
    throw error;
  }
}

async function startActiveMq(): Promise<QueueBroker> {
  const [port] = (await unusedPorts(1)) as [number];
  const home = makeTemporaryDirectory('sluice-bench-activemq');
  const settings = join(home, 'activemq.xml');
  writeFileSync(settings, activeMqSettings(home, port));
  const directories = ['base', 'conf', 'data'].map((name) => `-Dactivemq.${name}=${home}`);
  const flags = [
    ...JVM_FLAGS.benchmark,
    `-Djava.io.tmpdir=${home}`,
    `-Dactivemq.home=${ACTIVEMQ_HOME}`,
    ...directories,
  ];
  const parameters = [...flags, '-jar', ACTIVEMQ_LAUNCHER, 'start', `xbean:file:${settings}`];
  const started = launch('java', parameters, { home, port, environment: process.env });
  await started.serving;
  return { pid: started.child.pid!, port, remove: () => remove([started.child], home) };
}

function activeMqSettings(home: string, port: number): string {
  const schemas = [
    'http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd',
    'http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd',
  ];
  return `<beans xmlns="http://www.springframework.org/schema/beans" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="${schemas.join(' ')}">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="bench" useJmx="false" dataDirectory="${home}/data">
    <persistenceAdapter>
      <kahaDB directory="${home}/data/kahadb"/>
    </persistenceAdapter>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:${port}"/>
    </transportConnectors>
  </broker>
</beans>
`;
}

interface Launch {
  readonly home: string;
  readonly port: number;
  readonly environment: NodeJS.ProcessEnv;
}

/** Starts a process. `serving` resolves when it listens, and rejects with its output if it fails. */
function launch(command: string, parameters: readonly string[], { home, port, environment }: Launch) {
  mkdirSync(home, { recursive: true });
  const output = join(home, 'output.log');
  const child = spawn(command, parameters, { cwd: home, env: environment, stdio: ['ignore', 'pipe', 'pipe'] });
  endWithThisProcess(child);
  const log = createWriteStream(output);
  child.stdout.pipe(log, { end: false });
  child.stderr.pipe(log, { end: false });
  const serving = waitUntilAccepting(child, port).catch(async (error: unknown) => {
    await endChild(child, 0);
    const lines = readFileSync(output, 'utf8').slice(-3000);
    rmSync(home, { recursive: true, force: true });
    throw new Error(`${command} did not start:\n${lines}`, { cause: error });
  });
  return { child, serving };
}

async function waitUntilAccepting(child: ChildProcess, port: number): Promise<void> {
  await until(() => {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error('the process exited before it listened');
    return accepts(port);
  }, 'the process listens');
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' });
    const finish = (accepted: boolean): void => {
      socket.destroy();
      resolve(accepted);
    };
    socket.once('error', () => finish(false));
    socket.once('connect', () => finish(true));
  });
}

async function remove(children: readonly ChildProcess[], home: string): Promise<void> {
  for (const child of children) await endChild(child, STOP_GRACE_MS);
  rmSync(home, { recursive: true, force: true });
}
