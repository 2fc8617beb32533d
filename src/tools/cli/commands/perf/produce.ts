/** `sluice perf produce` */
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import { type Clock, systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { readTextLines } from '../../../../server/system/files/text-source.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { waitForTopic } from '../../connection/wait-for-topic.ts';
import { byteCount, wholeNumber } from '../../input/arguments.ts';
import { unreadableFile } from '../../input/input-file.ts';
import { type BatchOptions, parseAcks } from '../../input/producer-options.ts';
import { duration } from '../../input/times.ts';
import { printJson, printLine, printMessage } from '../../output/output.ts';
import { formatCount, type Progress, startProgress } from '../../output/progress.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { percentilesLine, producerIntervalLine, producerLine, ratesOf } from './kafka-report.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { Pace } from './pace.ts';

interface PerfProduceOptions extends ClientOptions, BatchOptions {
  readonly records?: string;
  readonly duration?: string;
  readonly size: string;
  readonly payloads?: string;
  readonly keys?: string;
  readonly rate?: string;
  readonly partition?: string;
}

const DEFAULT_RECORDS = 1_000_000;
const REPORT_INTERVAL_MS = 5000;
/** Yield to the event loop after this many records without a wait, so that socket I/O can proceed. */
const RECORDS_PER_TURN = 512;
const MAX_REQUEST_BYTES = 64 * 1024 * 1024;
/** Generating a value for each record would slow down the producer, and a single value would compress too well. */
const RANDOM_VALUES = 256;

export async function perfProduce(topic: string, options: PerfProduceOptions): Promise<void> {
  const limits = parseLimits(options);
  const values = await readValues(options);
  const keyCount = options.keys === undefined ? 0 : wholeNumber('--keys', options.keys, 1);
  const keys = Array.from({ length: keyCount }, (_, at) => Buffer.from(`key-${at}`));
  const rate = options.rate === undefined ? Number.POSITIVE_INFINITY : wholeNumber('--rate', options.rate, 1);
  const partition = options.partition === undefined ? undefined : wholeNumber('--partition', options.partition);
  await using cluster = await openCluster(options, 'sluice-perf');
  await waitForTopic(cluster, topic, options);
  await using producer = new ProducerCore(cluster, {
    acks: parseAcks(options.acks),
    compression: options.compression,
    lingerMs: duration('--linger', options.linger),
    batchBytes: byteCount('--batch-size', options.batchSize),
    maxRequestBytes: MAX_REQUEST_BYTES,
  });
  const meter = new ProducerMeter(systemClock, limits);
  const pace = new Pace(systemClock, rate);
  using _ = { [Symbol.dispose]: onStopSignal(() => meter.stop()) };
  using __ = meter.stopAfterDuration();
  for (let index = 0; index < limits.records && !meter.isStopped; index++) {
    const due = pace.wait(index);
    if (due !== undefined) await due;
    else if (index % RECORDS_PER_TURN === RECORDS_PER_TURN - 1) await nextTurn();
    if (meter.isStopped) break;
    const value = values[index % values.length]!;
    const key = keyCount === 0 ? null : keys[index % keyCount]!;
    const hasCapacity = producer.write({ topic, partition, key, value }, meter.onSent(pace.dueMs(index), value.length));
    if (!hasCapacity) await producer.drained();
  }
  await producer.flush();
  meter.end();
  printReport(topic, meter, options);
}

interface Limits {
  readonly records: number;
  readonly durationMs: number;
}

function parseLimits({ records, duration: time }: PerfProduceOptions): Limits {
  const durationMs = time === undefined ? Number.POSITIVE_INFINITY : duration('--duration', time);
  if (records !== undefined) return { records: wholeNumber('--records', records, 1), durationMs };
  return { records: time === undefined ? DEFAULT_RECORDS : Number.POSITIVE_INFINITY, durationMs };
}

async function readValues({ payloads, size }: PerfProduceOptions): Promise<Buffer[]> {
  if (payloads === undefined) {
    const bytes = byteCount('--size', size);
    return Array.from({ length: RANDOM_VALUES }, () => {
      const text = systemRandom.bytes(Math.ceil((bytes * 3) / 4)).toString('base64url');
      return Buffer.from(text.slice(0, bytes));
    });
  }
  const values: Buffer[] = [];
  try {
    for await (const lines of readTextLines(payloads)) {
      for (const line of lines) if (line.length > 0) values.push(line);
    }
  } catch (error) {
    throw unreadableFile(payloads, error);
  }
  if (values.length > 0) return values;
  throw new SluiceError('INVALID_ARGUMENT', `--payloads ${payloads}: the file has no lines`);
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => systemClock.afterTurn(resolve));
}

/** Measures the throughput and latency of a producer, and reports them while it runs. */
class ProducerMeter {
  readonly latency = new LatencyHistogram();
  records = 0;
  bytes = 0;
  seconds = 0;
  isStopped = false;
  readonly #clock: Clock;
  readonly #startedMs: number;
  readonly #limits: Limits;
  readonly #progress: Progress;
  readonly #intervalLatency = new LatencyHistogram();
  #intervalBytes = 0;
  #intervalStartedMs: number;
  #failure: SluiceError | undefined;

  constructor(clock: Clock, limits: Limits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#startedMs = clock.monotonicMs();
    this.#intervalStartedMs = this.#startedMs;
    const total = [limits.records, limits.durationMs].find(Number.isFinite);
    this.#progress = startProgress(total, clock);
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Stops on time, even if the brokers do not respond. */
  stopAfterDuration(): Disposable {
    if (!Number.isFinite(this.#limits.durationMs)) return { [Symbol.dispose]: () => undefined };
    const timer = this.#clock.after(this.#limits.durationMs, () => this.stop());
    return { [Symbol.dispose]: () => timer.cancel() };
  }

  /** Returns the callback for the acknowledgement of a record. */
  onSent(dueMs: number, bytes: number): (error: SluiceError | undefined) => void {
    return (error) => {
      if (error !== undefined) {
        this.#failure ??= error;
        this.stop();
        return;
      }
      const nowMs = this.#clock.monotonicMs();
      this.records++;
      this.bytes += bytes;
      this.#intervalBytes += bytes;
      this.latency.record(nowMs - dueMs);
      this.#intervalLatency.record(nowMs - dueMs);
      if (this.records % RECORDS_PER_TURN === 0) this.#report(nowMs);
    };
  }

  #report(nowMs: number): void {
    const elapsedMs = nowMs - this.#startedMs;
    const { records, bytes } = this;
    const { recordsPerSecond, mibPerSecond } = ratesOf({ records, bytes, seconds: elapsedMs / 1000 });
    const done = Number.isFinite(this.#limits.records) ? records : elapsedMs;
    this.#progress.update(done, () => `${formatCount(recordsPerSecond)} records/s, ${mibPerSecond.toFixed(1)} MiB/s`);
    const intervalMs = nowMs - this.#intervalStartedMs;
    // On a terminal, the progress bar already shows this.
    if (process.stderr.isTTY || intervalMs < REPORT_INTERVAL_MS) return;
    const interval = { records: this.#intervalLatency.count, bytes: this.#intervalBytes, seconds: intervalMs / 1000 };
    printMessage(producerIntervalLine(interval, this.#intervalLatency.summary()));
    this.#intervalLatency.reset();
    this.#intervalBytes = 0;
    this.#intervalStartedMs = nowMs;
  }

  /** Throws the error of the first record that failed. */
  end(): void {
    this.seconds = (this.#clock.monotonicMs() - this.#startedMs) / 1000;
    this.#progress.end();
    if (this.#failure !== undefined) throw this.#failure;
  }
}

function printReport(topic: string, meter: ProducerMeter, { json }: PerfProduceOptions): void {
  const { records, bytes, seconds } = meter;
  const latencyMs = meter.latency.summary();
  if (json) {
    printJson({ topic, records, bytes, seconds, ...ratesOf({ records, bytes, seconds }), latencyMs });
    return;
  }
  printMessage(percentilesLine(latencyMs));
  printLine(producerLine({ records, bytes, seconds }, latencyMs));
}
