/** Constants of kafkajs. The numbers are those of Kafka's protocol. */
import type * as types from './kafkajs-enum-types.ts';

/** The members of an enum, without the reverse mapping from numbers to names that kafkajs lacks too. */
type Members<Enum> = { readonly [Name in keyof Enum as Name extends string ? Name : never]: Enum[Name] };

export const logLevel: Members<typeof types.logLevel> = { NOTHING: 0, ERROR: 1, WARN: 2, INFO: 4, DEBUG: 5 };
export type logLevel = types.logLevel;

export const CompressionTypes: Members<typeof types.CompressionTypes> = {
  None: 0,
  GZIP: 1,
  Snappy: 2,
  LZ4: 3,
  ZSTD: 4,
};
export type CompressionTypes = types.CompressionTypes;

export const ConfigResourceTypes: Members<typeof types.ConfigResourceTypes> = {
  UNKNOWN: 0,
  TOPIC: 2,
  BROKER: 4,
  BROKER_LOGGER: 8,
};
export type ConfigResourceTypes = types.ConfigResourceTypes;

export const ConfigSource: Members<typeof types.ConfigSource> = {
  UNKNOWN: 0,
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
};
export type ConfigSource = types.ConfigSource;

export const AclResourceTypes: Members<typeof types.AclResourceTypes> = {
  UNKNOWN: 0,
  ANY: 1,
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
};
export type AclResourceTypes = types.AclResourceTypes;

export const AclOperationTypes: Members<typeof types.AclOperationTypes> = {
  UNKNOWN: 0,
  ANY: 1,
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
};
export type AclOperationTypes = types.AclOperationTypes;

export const AclPermissionTypes: Members<typeof types.AclPermissionTypes> = { UNKNOWN: 0, ANY: 1, DENY: 2, ALLOW: 3 };
export type AclPermissionTypes = types.AclPermissionTypes;

export const ResourcePatternTypes: Members<typeof types.ResourcePatternTypes> = {
  UNKNOWN: 0,
  ANY: 1,
  MATCH: 2,
  LITERAL: 3,
  PREFIXED: 4,
};
export type ResourcePatternTypes = types.ResourcePatternTypes;
