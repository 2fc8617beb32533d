/** Diagnoses the bottleneck of a producer or consumer from the metrics it reports. */
import type { ClientSummary } from '../../api/api-types.ts';
import { formatMilliseconds, formatRate, plural } from './format.ts';

/** Shorter delays are normal. */
const NOTICEABLE_MS = 10;
/** A consumer that is idle for a smaller fraction of its time is overloaded. */
const MIN_IDLE_RATIO = 0.1;
/** Fetches of a backlog are larger. Smaller ones return all there is, so their latency is the wait for new records. */
const MIN_BACKLOG_FETCH_BYTES = 256 * 1024;
/** A lag that the consumer processes within this time may be a burst, or records in progress. */
const MAX_CATCH_UP_SECONDS = 60;

const isKnown = (metrics: object): boolean => Object.values(metrics).some((value) => value !== null);

export const isProducer = ({ producer }: ClientSummary): boolean => isKnown(producer);
export const isConsumer = ({ consumer }: ClientSummary): boolean => isKnown(consumer);

/** The average time for a record to reach the brokers. Null if the client reports none of the metrics. */
export function sendTimeMs({ producer }: ClientSummary): number | null {
  const parts = [producer.throttleTimeMs, producer.queueTimeMs, producer.requestLatencyMs];
  const known = parts.filter((each) => each !== null);
  return known.length === 0 ? null : known.reduce((sum, each) => sum + each, 0);
}

/** The fraction of time that a consumer spends processing records, from 0 to 1. */
export function busyRatio({ consumer }: ClientSummary): number | null {
  return consumer.idleRatio === null ? null : 1 - consumer.idleRatio;
}

export function producerLimit(client: ClientSummary): string {
  const { throttleTimeMs, queueTimeMs, requestLatencyMs, retriesPerSecond, errorsPerSecond } = client.producer;
  if ((errorsPerSecond ?? 0) > 0) return `Sends are failing (${formatRate(errorsPerSecond)}). Check the client log.`;
  const causes: readonly (readonly [number, string])[] = [
    [throttleTimeMs ?? 0, `Throttled by a quota for ${formatMilliseconds(throttleTimeMs)} per request.`],
    [
      queueTimeMs ?? 0,
      `Records wait ${formatMilliseconds(queueTimeMs)} before they are sent. Lower linger.ms, or raise batch.size if batches are full.`,
    ],
    [requestLatencyMs ?? 0, `Brokers take ${formatMilliseconds(requestLatencyMs)} to respond.`],
  ];
  const [delayMs, sentence] = causes.reduce((worst, each) => (each[0] > worst[0] ? each : worst));
  if (delayMs >= NOTICEABLE_MS) return sentence;
  if ((retriesPerSecond ?? 0) > 0) return `Sends are being retried (${formatRate(retriesPerSecond)}).`;
  if (sendTimeMs(client) !== null) return 'No bottleneck found.';
  // Clients omit the average of no samples.
  return client.producer.recordsPerSecond === 0
    ? 'Idle: no records were sent since the previous report.'
    : 'Unknown: the client does not report latency metrics.';
}

export function consumerLimit({ consumer }: ClientSummary): string {
  const { throttleTimeMs, idleRatio, fetchLatencyMs, fetchBytes, commitLatencyMs, maxLag, recordsPerSecond } = consumer;
  if ((throttleTimeMs ?? 0) >= NOTICEABLE_MS) {
    return `Throttled by a quota for ${formatMilliseconds(throttleTimeMs)} per request.`;
  }
  if (idleRatio !== null && idleRatio < MIN_IDLE_RATIO) {
    const percent = Math.round((1 - idleRatio) * 100);
    return `Busy processing records ${percent} % of the time. Add consumers or speed up processing.`;
  }
  const fetchesBacklog = (maxLag ?? 0) > 0 && (fetchBytes ?? 0) >= MIN_BACKLOG_FETCH_BYTES;
  if (fetchesBacklog && (fetchLatencyMs ?? 0) >= NOTICEABLE_MS) {
    return `Brokers take ${formatMilliseconds(fetchLatencyMs)} to return records.`;
  }
  // While concurrent handlers run, the loop that feeds them is idle.
  if (!fetchesBacklog && (maxLag ?? 0) > (recordsPerSecond ?? Infinity) * MAX_CATCH_UP_SECONDS) {
    return `Has a lag of ${plural(maxLag!, 'record')}, but consumes few or none. Check for a hung handler or a paused partition.`;
  }
  if ((commitLatencyMs ?? 0) >= NOTICEABLE_MS) return `A commit takes ${formatMilliseconds(commitLatencyMs)}.`;
  return idleRatio === null ? 'Unknown: the client does not report its utilization.' : 'No bottleneck found.';
}
