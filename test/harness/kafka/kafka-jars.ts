/** Finds the jars of Apache Kafka's broker and tools. */
import { join } from 'node:path';
import { clientsDirectory } from '../system/paths.ts';
import type { Available } from '../system/toolchain.ts';
import { mavenClassPath } from './maven-jars.ts';

/** The release that Sluice is compared with, and that the Java clients come from. */
export const KAFKA_VERSION = '4.4.0';

/** The class path of a release, or the reason why it is not available. */
export function kafkaClassPath(version: string = KAFKA_VERSION): Promise<Available<string>> {
  return mavenClassPath({
    name: `kafka-${version}`,
    pom: join(clientsDirectory, 'java', 'pom.xml'),
    properties: { 'kafka.version': version },
    required: [`kafka_2.13-${version}.jar`, `kafka-tools-${version}.jar`],
  });
}
