/**
 * Builds the clients and earlier releases before the tests run in a sandbox without internet access, and prints what is
 * missing. With CI=true, a missing program is an error. Run: node test/cluster/prepare.ts
 */
import { migrationsUnderTest } from '../harness/cluster/migrations.ts';
import { findAivenPlugIn } from '../harness/kafka/aiven-plug-in.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { findZooKeeper } from '../harness/kafka/zookeeper.ts';
import { findS3Program, S3_SERVERS } from '../harness/object-store/s3-server.ts';
import { findReleasedSluice } from '../harness/sluice/released-sluice.ts';
import { PREVIOUS_RELEASE } from '../harness/sluice/releases.ts';
import { sandboxPrefix } from '../harness/system/sandbox.ts';
import { APPLICATIONS } from './restarts/application.ts';
import { findWorkloadClient, WORKLOAD_CLIENTS } from './workload/programs.ts';

/** The tests of queues and tiered storage also upgrade from an early build. */
const RELEASES_UNDER_TEST = ['a6113bd7', PREVIOUS_RELEASE];

async function main(): Promise<number> {
  let missing = 0;
  const report = (name: string, reason: string | undefined): void => {
    if (reason !== undefined) missing++;
    console.log(`${name}: ${reason ?? 'ready'}`);
  };
  report('ZooKeeper', (await findZooKeeper()).reason);
  report("Aiven's plug-in", (await findAivenPlugIn()).reason);
  for (const { release } of migrationsUnderTest())
    report(`Apache Kafka ${release}`, (await kafkaClassPath(release)).reason);
  for (const release of RELEASES_UNDER_TEST) {
    await findReleasedSluice(release);
    console.log(`Sluice ${release}: ready`);
  }
  for (const name of WORKLOAD_CLIENTS)
    report(name, (await findWorkloadClient(name)).reason ?? (await findWorkloadClient(name, APPLICATIONS)).reason);
  for (const name of S3_SERVERS) report(name, (await findS3Program(name)).reason);
  const permitted = sandboxPrefix() !== undefined;
  console.log(`namespaces: ${permitted ? 'permitted' : 'not permitted, so there are no network and disk-full faults'}`);
  return missing > 0 && process.env['CI'] === 'true' ? 1 : 0;
}

process.exitCode = await main();
