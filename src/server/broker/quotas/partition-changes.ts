/** Runs requests that create or delete partitions against the quota of their client (KIP-599). */
import type { RequestContext } from '../requests/handler.ts';
import type { MutationQuota } from './client-quotas.ts';

/** `strictFrom` is the first version of the API whose clients know THROTTLING_QUOTA_EXCEEDED. */
export async function withMutationQuota<Response extends object>(
  { usage, header }: Pick<RequestContext, 'usage' | 'header'>,
  strictFrom: number,
  run: (quota: MutationQuota | undefined) => Promise<Response>,
): Promise<Response> {
  const quota = usage?.mutationQuota(header.apiVersion >= strictFrom);
  const response = await run(quota);
  return quota === undefined ? response : { ...response, throttleTimeMs: quota.throttleMs };
}
