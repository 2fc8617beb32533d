/** Debezium's connector for PostgreSQL, which runs in a worker of Kafka Connect. */
import { join } from 'node:path';
import { KAFKA_VERSION } from '../../harness/kafka/kafka-jars.ts';
import { mavenClassPath } from '../../harness/kafka/maven-jars.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import type { Available } from '../../harness/system/toolchain.ts';
import type { Postgres } from './postgres.ts';

export const DEBEZIUM_VERSION = '3.8.0.Final';

/** The class path of Kafka Connect with Debezium, or the reason why it is not available. */
export function findDebezium(): Promise<Available<string>> {
  return mavenClassPath({
    name: `debezium-${DEBEZIUM_VERSION}`,
    pom: join(projectRoot, 'test', 'ecosystem', 'debezium', 'pom.xml'),
    properties: { 'kafka.version': KAFKA_VERSION, 'debezium.version': DEBEZIUM_VERSION },
    required: [`debezium-connector-postgres-${DEBEZIUM_VERSION}.jar`],
  });
}

/** The configuration of a connector that copies all tables to topics such as `shop.public.accounts`. */
export function postgresConnector(postgres: Postgres): Readonly<Record<string, string>> {
  return {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'database.hostname': '127.0.0.1',
    'database.port': `${postgres.port}`,
    'database.user': postgres.user,
    'database.password': postgres.password,
    'database.dbname': postgres.database,
    'topic.prefix': 'shop',
    'plugin.name': 'pgoutput',
    'decimal.handling.mode': 'string',
    'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'key.converter.schemas.enable': 'false',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'value.converter.schemas.enable': 'false',
    'exactly.once.support': 'required',
  };
}
