/**
 * Downloads and builds all clients for the compatibility tests, and lists those that are not available. With CI=true it then
 * fails. Run: node test/compat/prepare.ts
 */
import { findConnect } from '../ecosystem/connect/connect-worker.ts';
import { runAll } from '../harness/clients/client.ts';
import { type ClientName, findClient } from '../harness/clients/clients.ts';
import { KAFKA_TARGETS, targetClassPath } from '../harness/clients/target.ts';
import { findAivenPlugIn } from '../harness/kafka/aiven-plug-in.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { archiveClasses } from '../harness/kafka/class-archives.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { findZooKeeper } from '../harness/kafka/zookeeper.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { findJUnit, findPythonWheels, findSpringBoot } from '../harness/system/example-dependencies.ts';
import { findPostgres } from '../harness/system/postgres.ts';
import { findJavaClient, installPackages } from '../harness/system/toolchain.ts';

const CLIENTS: readonly ClientName[] = ['kcat', 'confluent-kafka', 'franz-go', 'java', 'kafkajs', 'platformatic'];

/** Runs Apache Kafka and its Java client once, so that the tests start them faster. */
async function archiveJavaClasses(): Promise<void> {
  const { value: classPath } = await kafkaClassPath();
  const { value: program } = await findJavaClient(await kafkaClassPath());
  const { value: java } = await findClient('java');
  if (classPath === undefined || program === undefined || java === undefined) return;
  await archiveClasses(classPath, async () => {
    const broker = await startApacheKafka({ classPath });
    await broker.stop();
    await broker.remove();
  });
  const broker = await startSluice({});
  const clientClassPath = program.parameters[program.parameters.indexOf('-cp') + 1]!;
  const value = Buffer.from('value');
  const records = [{ partition: 0, key: null, value, headers: [] }];
  await archiveClasses(clientClassPath, () =>
    runAll(java(broker.bootstrap), [
      { op: 'createTopics', topics: [{ name: 'prepared', partitions: 1 }] },
      { op: 'produce', topic: 'prepared', records, codec: 'none', acks: -1, idempotent: true },
      { op: 'consume', topic: 'prepared', partitions: [{ partition: 0, offset: 'beginning', count: 1 }] },
      { op: 'describeTopics', names: ['prepared'] },
    ]),
  );
  await broker.remove();
}

async function main(): Promise<number> {
  let unavailable = 0;
  const report = (name: string, reason: string | undefined) => {
    if (reason !== undefined) unavailable++;
    console.log(`${name}: ${reason ?? 'ready'}`);
  };
  const install = (folder: string, lastPackage: string) =>
    installPackages(folder, lastPackage).catch((error: Error) => report(`npm packages of ${folder}`, error.message));
  // Runs beside the other steps, because these packages are large.
  const tracing = install('tracing', 'yarn');
  await install('node', 'pg');
  await install('formats', 'jest-environment-jsdom');
  await install('dev-tools', 'nodemon');
  for (const target of KAFKA_TARGETS) report(`Apache ${target}`, (await targetClassPath(target)).reason);
  report('ZooKeeper', (await findZooKeeper()).reason);
  report("Aiven's plug-in", (await findAivenPlugIn()).reason);
  for (const name of CLIENTS) report(name, (await findClient(name)).reason);
  report('PostgreSQL', findPostgres().reason);
  report('pytest', (await findPythonWheels()).reason);
  report('JUnit', (await findJUnit()).reason);
  report('JUnit with Spring Boot', (await findJUnit('spring-boot')).reason);
  report('JUnit with Spring Boot 3', (await findJUnit('spring-boot', { onBoot3: true })).reason);
  report('JUnit with Spring Boot and JDBC', (await findJUnit('wallet-spring-boot')).reason);
  report('Spring Boot', (await findSpringBoot()).reason);
  report('Kafka Connect', (await findConnect()).reason);
  await archiveJavaClasses();
  await tracing;
  return unavailable > 0 && process.env['CI'] === 'true' ? 1 : 0;
}

process.exitCode = await main();
