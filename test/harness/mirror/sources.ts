/** Clusters of real processes that tests mirror. Each survives the loss of broker 2. */

import { allOrThrow } from '../../../src/client/admin/outcome.ts';
import { Client } from '../../../src/index.ts';
import { targetClassPath } from '../clients/target.ts';
import type { ClientSecurity } from '../cluster/cluster-security.ts';
import { type ClusterOptions, startProcessCluster } from '../cluster/start-cluster.ts';
import { propertiesFile } from '../cluster/system.ts';
import { startApacheKafka } from '../kafka/apache-kafka.ts';
import { KAFKA_VERSION } from '../kafka/kafka-jars.ts';
import { findZooKeeper, startEnsemble } from '../kafka/zookeeper.ts';
import { unusedPorts } from '../system/ports.ts';
import { type Available, absent } from '../system/toolchain.ts';

export interface Source extends AsyncDisposable {
  /** The addresses of all brokers' unauthenticated listeners. */
  readonly bootstrap: string;
  /** For `--from`. */
  readonly from: string;
  /** The content of the file for `--from-config`. */
  readonly login: string;
  /** Sends SIGKILL. */
  killSecondBroker(): Promise<unknown>;
}

export const FEW_PARTITIONS = { 'offsets.topic.num.partitions': '2', 'transaction.state.log.num.partitions': '2' };
/** A third JVM would slow the start down. */
const TWO_BROKERS = {
  ...FEW_PARTITIONS,
  'default.replication.factor': '2',
  'min.insync.replicas': '1',
  'offsets.topic.replication.factor': '2',
  'transaction.state.log.replication.factor': '2',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '2',
  'share.coordinator.state.topic.min.isr': '1',
};

/** Each entry locates its prerequisites, and returns a function that starts the cluster. */
export const SOURCES: Readonly<Record<string, () => Promise<Available<() => Promise<Source>>>>> = {
  sluice: async () => ({ value: () => startSecured({ system: 'sluice', secured: true, settings: FEW_PARTITIONS }) }),
  'kafka-4.4': async () => {
    const { reason } = await targetClassPath('kafka');
    return reason === undefined ? { value: startKafka } : absent(reason);
  },
  'kafka-2.8': async () => {
    const [kafka, zooKeeper] = await Promise.all([targetClassPath('kafka-2.8'), findZooKeeper()]);
    const reason = kafka.reason ?? zooKeeper.reason;
    return reason === undefined ? { value: () => startOldKafka(kafka.value!) } : absent(reason);
  },
};

function startKafka(): Promise<Source> {
  return startSecured({
    system: 'kafka',
    secured: true,
    brokers: 2,
    kafka: { release: KAFKA_VERSION, voters: 'static', controllers: 1 },
    settings: { ...TWO_BROKERS, 'broker.session.timeout.ms': '5000', 'broker.heartbeat.interval.ms': '500' },
  });
}

export async function startSecured(options: ClusterOptions): Promise<Source> {
  const cluster = await startProcessCluster(options);
  const user = cluster.security!.clientSecurity('sluice');
  await allowOnlyMirroring(cluster.bootstrap, user.username);
  return {
    bootstrap: cluster.bootstrap,
    from: cluster.security!.bootstrap,
    login: loginProperties(user),
    killSecondBroker: () => cluster.broker(2).kill(),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

/** Grants only the permissions listed in docs/guides/mirroring.md. */
async function allowOnlyMirroring(brokers: string, user: string): Promise<void> {
  await using client = new Client({ brokers });
  const principal = `User:${user}`;
  const onAll = { principal, host: '*', resourceName: '*', patternType: 'literal', permission: 'allow' } as const;
  allOrThrow(await client.admin().deleteAcls([{ principal }]));
  allOrThrow(
    await client.admin().createAcls([
      { ...onAll, resourceType: 'topic', operation: 'read' },
      { ...onAll, resourceType: 'topic', operation: 'describeConfigs' },
      { ...onAll, resourceType: 'group', operation: 'describe' },
    ]),
  );
}

function loginProperties({ mechanism, username, password, ca }: ClientSecurity): string {
  return propertiesFile({
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': ca,
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${username}" password="${password}";`,
  });
}

async function startOldKafka(classPath: string): Promise<Source> {
  const ensemble = await startEnsemble(1);
  const settings = {
    ...TWO_BROKERS,
    'zookeeper.session.timeout.ms': '6000',
    'zookeeper.connection.timeout.ms': '30000',
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_mirror="secret";',
  };
  const ports = await unusedPorts(4);
  const secured = ports.splice(2).map((port) => `127.0.0.1:${port}`);
  const brokers = await Promise.all(
    ports.map((port, index) => {
      const listeners = `PLAINTEXT://127.0.0.1:${port},SASL_PLAINTEXT://${secured[index]}`;
      const own = { ...settings, 'broker.id': String(index + 1), listeners, 'advertised.listeners': listeners };
      return startApacheKafka({ classPath, port, zooKeeper: ensemble.connect, settings: own });
    }),
  );
  const bootstrap = brokers.map((broker) => broker.bootstrap).join(',');
  await allowOnlyMirroring(bootstrap, 'mirror');
  return {
    bootstrap,
    from: secured.join(','),
    login: propertiesFile({
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.username': 'mirror',
      'sasl.password': 'secret',
    }),
    killSecondBroker: async () => brokers[1]!.child.kill('SIGKILL'),
    async [Symbol.asyncDispose]() {
      for (const { child } of brokers) child.kill('SIGKILL');
      await Promise.all(brokers.map((broker) => broker.remove()));
      await ensemble.close();
    },
  };
}
