/** Formats a queue for display in the CLI and the console. */
import type { QueueDescription } from '../../../client/queue/admin/queues.ts';
import type { DeadLetterPosition } from '../../../client/queue/admin/redrive-request.ts';
import { formatExactDuration } from '../../../common/base/text/quantities.ts';

const MAX_TEXT_LENGTH = 80;

export function queueSummary({ workers, partitions, failures: _, ...rest }: QueueDescription) {
  const unavailablePartitions = partitions.filter(({ error }) => error !== null).length;
  return { ...rest, workers: workers.length, unavailablePartitions };
}

export function queueWorkers({ workers }: QueueDescription) {
  return workers.map(({ id, clientId, host, assignment }) => ({ id, clientId, host, partitions: assignment.length }));
}

export function shorten(text: string | null): string | null {
  return text !== null && text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;
}

export function formatRateLimit({ max, perMs }: { readonly max: number; readonly perMs: number }): string {
  return `${max} per ${formatExactDuration(perMs)}`;
}

/** A dead letter's partition and offset: `0:17`. */
export function deadLetterIdOf({ partition, offset }: DeadLetterPosition): string {
  return `${partition}:${offset}`;
}
