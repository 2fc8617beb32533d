/** Encodes and decodes the values of jobs that have a schema. */
import type { Cluster } from '../../../../client/cluster.ts';
import type { JobInfo } from '../../../../client/queue/queue.ts';
import { RecordDecoder } from '../../../../client/schemas/record-decoder.ts';
import { readFrame } from '../../../../common/schemas/framing.ts';
import { findRegistry } from '../../connection/open-registry.ts';
import { openPart } from '../produce/encoding.ts';
import type { JobFlags, QueueFlags } from './queue-flags.ts';

type StoredJob = JobInfo<Buffer, unknown>;

export async function encodeValue(cluster: Cluster, queue: string, value: Buffer, flags: JobFlags): Promise<Buffer> {
  const encoder = await openPart('value', cluster, queue, { ...flags, schemaFile: [], keySchemaFile: [] });
  return encoder?.encodeText(value.toString()) ?? value;
}

/** A value that cannot be decoded stays as it is, because the state of its job matters more. */
export async function decodeValues(
  cluster: Cluster,
  jobs: readonly StoredJob[],
  flags: QueueFlags,
): Promise<readonly StoredJob[]> {
  if (!jobs.some(({ value }) => value !== undefined && readFrame(value, undefined) !== undefined)) return jobs;
  const decoder = new RecordDecoder({ lookup: await findRegistry(cluster, flags).catch(() => undefined) });
  return Promise.all(
    jobs.map(async (job) => {
      const { value } = await decoder.decode({ topic: job.topic, key: null, value: job.value ?? null, headers: [] });
      return value?.kind === 'decoded' ? { ...job, value: Buffer.from(value.json) } : job;
    }),
  );
}
