/** Determines where a broker stores tiered segments, and validates the tiered storage options together. */
import { pathToFileURL } from 'node:url';
import type { BrokerConfig } from './broker-config.ts';
import { AIVEN_FILE_SYSTEM, AIVEN_S3 } from './options/tiered-storage.ts';

export interface TierLocation {
  /** `s3://bucket/prefix` or `file:///path`. A trailing `*` means that object names are appended without a slash. */
  readonly url: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** Whether to use path-style URLs. If undefined, the object store client decides. */
  readonly pathStyle: boolean | undefined;
  /** Undefined to use the standard AWS credential chain. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | undefined;
  readonly encryption?: string;
  readonly kmsKeyId?: string;
  readonly storageClass?: string;
}

/** A controller needs no object store, so Kafka's option alone is enough there. */
export function isTieredStorageEnabled(config: BrokerConfig): boolean {
  return config.get('remote.log.storage.system.enable') || Boolean(config.get('sluice.remote.storage.url'));
}

/** Undefined without tiered storage. */
export function tierLocation(config: BrokerConfig): TierLocation | undefined {
  if (!isTieredStorageEnabled(config)) return undefined;
  const url = config.get('sluice.remote.storage.url') || aivenUrl(config);
  if (!url) return undefined;
  const accessKeyId = config.get('rsm.config.storage.aws.access.key.id');
  const secretAccessKey = config.get('rsm.config.storage.aws.secret.access.key');
  const encryption = config.get('sluice.remote.storage.encryption');
  const kmsKeyId = config.get('sluice.remote.storage.kms.key.id');
  const storageClass = config.get('sluice.remote.storage.class') || config.get('rsm.config.storage.s3.storage.class');
  return {
    url,
    endpoint:
      config.get('sluice.remote.storage.endpoint') || config.get('rsm.config.storage.s3.endpoint.url') || undefined,
    region: config.get('sluice.remote.storage.region') || config.get('rsm.config.storage.s3.region') || undefined,
    pathStyle: usesPathStyle(config),
    credentials: accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : undefined,
    ...(encryption && { encryption }),
    ...(kmsKeyId && { kmsKeyId }),
    ...(storageClass && { storageClass }),
  };
}

function usesPathStyle(config: BrokerConfig): boolean | undefined {
  const style = config.get('sluice.remote.storage.addressing.style');
  if (style !== 'auto') return style === 'path';
  if (config.get('rsm.config.storage.s3.path.style.access.enabled')) return true;
  // Aiven's plugin uses virtual-hosted-style URLs even with a custom endpoint.
  const hasAivenEndpoint =
    !config.get('sluice.remote.storage.endpoint') && config.get('rsm.config.storage.s3.endpoint.url');
  return hasAivenEndpoint ? false : undefined;
}

function aivenUrl(config: BrokerConfig): string | undefined {
  const backend = config.get('rsm.config.storage.backend.class');
  const bucket = config.get('rsm.config.storage.s3.bucket.name');
  const root = config.get('rsm.config.storage.root');
  const prefix = config.get('rsm.config.key.prefix');
  if (backend === AIVEN_S3 && bucket) return `s3://${bucket}/${prefix}*`;
  return backend === AIVEN_FILE_SYSTEM && root ? `${pathToFileURL(`${root}/${prefix}`).href}*` : undefined;
}

export function tieredStorageViolations(config: BrokerConfig): string[] {
  if (!isTieredStorageEnabled(config)) return [];
  const lines: string[] = [];
  const roles = config.get('process.roles') ?? [];
  const isBroker = roles.length === 0 || roles.includes('broker');
  if (isBroker && tierLocation(config) === undefined) {
    lines.push('remote.log.storage.system.enable=true: tiered storage needs a store. Set sluice.remote.storage.url.');
  }
  if (config.hasExplicitValue('remote.log.storage.system.enable') && !config.get('remote.log.storage.system.enable')) {
    lines.push('remote.log.storage.system.enable=false: contradicts sluice.remote.storage.url. Remove one of them.');
  }
  if (config.get('sluice.remote.storage.url') && config.get('rsm.config.key.prefix') !== '') {
    lines.push(
      'rsm.config.key.prefix: not allowed with sluice.remote.storage.url, which already includes the prefix. Remove one of them.',
    );
  }
  const { url, encryption, kmsKeyId } = tierLocation(config) ?? {};
  if (url?.startsWith('file:') && (encryption || kmsKeyId)) {
    lines.push(
      'sluice.remote.storage.encryption, sluice.remote.storage.kms.key.id: server-side encryption requires a bucket. Remove them, and encrypt the volume instead.',
    );
  }
  const [id, secret] = ['rsm.config.storage.aws.access.key.id', 'rsm.config.storage.aws.secret.access.key'] as const;
  if (!config.get(id) !== !config.get(secret)) lines.push(`${id}, ${secret}: set both or neither`);
  for (const unit of ['ms', 'bytes'] as const) {
    const [local, total] = [`log.local.retention.${unit}`, `log.retention.${unit}`] as const;
    const problem = localRetentionProblem([local, config.get(local)], [total, config.get(total)]);
    if (problem !== undefined) lines.push(problem);
    lines.push(...copyLagViolations(config, unit));
  }
  return lines;
}

/** Kafka accepts such values at startup, and rejects them only in a dynamic update. */
function copyLagViolations(config: BrokerConfig, unit: 'ms' | 'bytes'): string[] {
  const names = [`log.remote.copy.lag.${unit}`, `log.local.retention.${unit}`, `log.retention.${unit}`] as const;
  if (!names.some((name) => config.sourceOf(name).startsWith('dynamic'))) return [];
  const limitName = config.get(names[1]) === -2 ? names[2] : names[1];
  const [lag, limit] = [config.get(names[0]), config.get(limitName)];
  return limit < 0 || lag <= limit ? [] : [`${names[0]}=${lag}: allowed: at most ${limitName}, which is ${limit}`];
}

type Named = readonly [name: string, value: number];

/** -2 stands for the total retention, and -1 for no limit. */
export function localRetentionProblem([localName, local]: Named, [totalName, total]: Named): string | undefined {
  if (total < 0 || (local !== -1 && local <= total)) return undefined;
  return `${localName}=${local}: allowed: -2, or from 0 to ${totalName}, which is ${total}`;
}
