/**
 * Writes Produce requests to a file and sends them repeatedly with a C program (native/replay.c). This load needs very little
 * CPU, and every server gets the same bytes. As with today's clients, they have producer ids and acks=all.
 */
import { randomFillSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { Timestamp } from '../../src/common/base/units.ts';
import { produce } from '../../src/common/protocol/apis/produce.ts';
import { encodeRequestFrame } from '../../src/common/protocol/frames.ts';
import { buildBatch } from '../../src/common/records/builder.ts';
import { CODECS, type CodecName } from '../../src/common/records/compression/codecs.ts';
import { compileProgram, runMeasured } from './native-program.ts';
import type { CpuTime } from './process-usage.ts';

const PRODUCE_VERSION = 7;
const TIMEOUT_MS = 120_000;
/** Records differ, so that they do not compress better than real ones. */
const DISTINCT_RECORDS = 64;
const WORDS = ['offset', 'partition', 'leader', 'replica', 'epoch', 'segment', 'consumer', 'producer', 'batch', 'log'];

export interface FramesSpec {
  readonly topic: string;
  /** Each request is for one partition; all partitions take turns. */
  readonly partitions: number;
  /** Leaves out the other partitions, for example because another broker leads them. */
  readonly only?: readonly number[];
  readonly recordBytes: number;
  readonly recordsPerBatch: number;
  /** If set, values are text that can be compressed. Otherwise they are random bytes. */
  readonly codec?: CodecName;
  /** How often the requests are in the file. Only requests that follow each other in it can be sent together. Default: 1. */
  readonly copies?: number;
}

export interface Frames {
  readonly path: string;
  readonly recordsPerRequest: number;
  /** Size of the values of one request before compression. */
  readonly valueBytes: number;
}

/** Writes one request for each partition. */
export function writeFrames(path: string, spec: FramesSpec): Frames {
  const { topic, partitions, recordBytes, recordsPerBatch, codec, copies = 1 } = spec;
  const values = Array.from({ length: Math.min(DISTINCT_RECORDS, recordsPerBatch) }, (_, index) =>
    codec === undefined ? randomFillSync(Buffer.alloc(recordBytes)) : text(recordBytes, index),
  );
  const timestamp = Date.now() as Timestamp;
  const records = buildBatch({
    codec: CODECS[codec ?? 'none'],
    records: Array.from({ length: recordsPerBatch }, (_, at) => ({
      key: null,
      value: values[at % values.length]!,
      timestamp,
    })),
  });
  const indexes = spec.only ?? Array.from({ length: partitions }, (_, index) => index);
  const frames = indexes.map((index) =>
    encodeRequestFrame(
      produce,
      PRODUCE_VERSION,
      { correlationId: index, clientId: 'bench' },
      {
        transactionalId: null,
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ name: topic, partitionData: [{ index, records }] }],
      },
    ),
  );
  const requests = Buffer.concat(frames.flat());
  writeFileSync(path, Buffer.concat(Array.from({ length: copies }, () => requests)));
  return { path, recordsPerRequest: recordsPerBatch, valueBytes: recordsPerBatch * recordBytes };
}

/** Returns words in an order that depends on the seed. */
function text(bytes: number, seed: number): Buffer {
  const value = Buffer.alloc(bytes);
  let state = seed + 1;
  for (let at = 0; at < bytes;) {
    state = (state * 1103515245 + 12345) % 2147483648;
    at += value.write(`${WORDS[Math.floor(state / 65536) % WORDS.length]} ${state % 100} `, at);
  }
  return value;
}

export interface Replay {
  /** An IPv4 address. Default: 127.0.0.1. */
  readonly host?: string;
  readonly port: number;
  readonly frames: Frames;
  readonly requests: number;
  readonly warmUpRequests: number;
  readonly connections?: number;
  readonly inFlight?: number;
  /** Requests per second; unlimited by default. */
  readonly pace?: number;
  /** Requests that one system call sends. Default: 1. */
  readonly perSend?: number;
  /** Ends the measurement before all requests were sent. */
  readonly maxSeconds?: number;
  /** The processes whose CPU time is measured. */
  readonly pids?: readonly number[];
}

export interface Replayed {
  readonly requestsPerSecond: number;
  readonly recordsPerSecond: number;
  /** Includes the whole requests, not only the records. */
  readonly bytesPerSecond: number;
  /** Size of all requests, including the warm-up. */
  readonly bytes: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** These three leave out the warm-up. */
  readonly requests: number;
  readonly seconds: number;
  readonly cpu: CpuTime;
}

/** Far above the ids that a broker gives to other clients. Like those, they have less than 32 bits, which V8 handles faster. */
let nextProducerId = 1e9;

/** Sends the requests. Throws if a response has an error code. */
export async function replay(load: Replay): Promise<Replayed> {
  const { port, frames, requests, warmUpRequests, connections = 1, inFlight = 5, pace = 0, perSend = 1 } = load;
  const producerId = nextProducerId;
  nextProducerId += connections * inFlight;
  const parameters = [
    `${load.host ?? '127.0.0.1'}:${port}`,
    frames.path,
    warmUpRequests,
    requests,
    connections,
    inFlight,
    pace,
    perSend,
    load.maxSeconds ?? 0,
    producerId,
  ];
  const { numbers, cpu } = await runMeasured(await compileProgram('replay'), parameters, load.pids ?? []);
  const [count, bytes, seconds, p50, p99] = numbers as [number, number, number, number, number];
  return {
    requestsPerSecond: count / seconds,
    recordsPerSecond: (count * frames.recordsPerRequest) / seconds,
    bytesPerSecond: bytes / seconds,
    bytes: (bytes / count) * (count + warmUpRequests),
    p50Ms: p50 / 1000,
    p99Ms: p99 / 1000,
    requests: count,
    seconds,
    cpu,
  };
}
