/** Keeps a trickle of records flowing after the demo, so that the web console has something to show. It prints nothing. */
import { Client, withoutOutageLog } from '../../../../client/public/client.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import type { DemoNames } from './demo-names.ts';
import { finishJobs } from './queue-demo.ts';

const PARTITIONS = 3;
const SEGMENT_BYTES = 1024 * 1024;
/** At most two segments per partition, plus the records since the last retention check. */
const CONFIGS = { 'segment.bytes': String(SEGMENT_BYTES), 'retention.bytes': String(SEGMENT_BYTES) };
const INTERVAL_MS = 1000;
const MEAN_BATCH_RECORDS = 50;
const WAVE_BATCHES = 60;
const PAGES = ['/', '/lamps', '/chairs', '/desks', '/cart', '/checkout', '/search'];
const VISITORS = 97;
const MAX_DRAIN_MS = 1000;

/** Resolves after the signal, or after an error such as the deletion of its topic. */
export async function runLightWorkload(brokers: string, names: DemoNames, signal: AbortSignal): Promise<void> {
  await using client = withoutOutageLog(new Client({ brokers, clientId: 'sluice-demo', clusterId: 'any' }));
  try {
    await Promise.all([streamClicks(client, names, signal), finishJobs(client, names.queue, signal)]);
  } catch (error) {
    if (!(error instanceof SluiceError) && !signal.aborted) throw error;
  }
}

async function streamClicks(client: Client, { clicks: topic, analytics }: DemoNames, signal: AbortSignal) {
  await client.admin().createTopic({ name: topic, partitions: PARTITIONS, configs: CONFIGS }, { signal });
  // A topic that the broker created automatically would have no size limit.
  const producer = client.producer({ createTopics: false });
  const consumer = client.consumer({
    groupId: analytics,
    topics: [topic],
    autoCommitIntervalMs: 2000,
    maxWaitMs: 2000,
  });
  let [sent, received] = [0, 0];
  // The user may stop the group, for example to reset its offsets.
  consumer.run(() => void received++, { onError: () => undefined }).catch(() => undefined);
  for (let batch = 0; !signal.aborted; batch++) {
    const length = Math.round(MEAN_BATCH_RECORDS * (1 + Math.sin((2 * Math.PI * batch) / WAVE_BATCHES) / 2));
    await producer.sendAll(Array.from({ length }, () => ({ topic, ...click(sent++) })));
    await sleep(systemClock, INTERVAL_MS, { signals: [signal] });
  }
  // Lag that is left behind would show in the next demo.
  for (let waitedMs = 0; received < sent && waitedMs < MAX_DRAIN_MS; waitedMs += 10) await sleep(systemClock, 10);
}

function click(index: number) {
  const visitor = `visitor-${(index * 31) % VISITORS}`;
  const value = { visitor, page: PAGES[index % PAGES.length], time: new Date(systemClock.wallMs()) };
  return { key: visitor, value: JSON.stringify(value), headers: { source: index % 3 === 0 ? 'app' : 'web' } };
}
