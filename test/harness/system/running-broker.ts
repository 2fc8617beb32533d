/**
 * A broker under test, Sluice or Apache Kafka, as tests see it: a process, a port and a data directory. The broker is ready
 * when it answers an ApiVersions request.
 */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { until } from '../../../src/common/base/until.test-support.ts';

export interface RunningBroker {
  readonly name: 'sluice' | 'kafka';
  readonly child: ChildProcess;
  readonly host: string;
  readonly port: number;
  /** host:port */
  readonly bootstrap: string;
  readonly dataDirectory: string;
  /** performance.now() just before the process was started. */
  readonly startedAt: number;
  /** What the process has written to stdout and stderr so far. */
  output(): string;
  /** Stops the process and keeps the data directory. */
  stop(): Promise<void>;
  /** Stops the process and removes its temporary directory. */
  remove(): Promise<void>;
}

const POLL_MS = 20;
const PROBE_TIMEOUT_MS = 2000;

/** 16 random bytes in Kafka's base64 format, without a leading '-', because Kafka's tools would read that as a flag. */
export function randomClusterId(): string {
  for (;;) {
    const id = randomBytes(16).toString('base64url');
    if (!id.startsWith('-')) return id;
  }
}

export interface WaitOptions {
  readonly child: ChildProcess;
  readonly port: number;
  readonly timeoutMs: number;
}

/** Rejects if the process ends or the time runs out before the broker is ready. */
export async function waitUntilServing({ child, port, timeoutMs }: WaitOptions): Promise<void> {
  const isServing = async (): Promise<boolean> => {
    const end = child.exitCode ?? child.signalCode;
    if (end !== null) throw new Error(`the broker ended with ${end} before it was ready`);
    return answersApiVersions(port);
  };
  await until(isServing, `the broker is ready within ${timeoutMs} ms`, { timeoutMs, pauseMs: POLL_MS });
}

/** ApiVersions version 0, correlation id 7, a null client id. */
const API_VERSIONS_REQUEST = Buffer.from('0000000a0012000000000007ffff', 'hex');

function answersApiVersions(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' });
    const finish = (isAnswered: boolean) => {
      socket.destroy();
      resolve(isAnswered);
    };
    socket.setTimeout(PROBE_TIMEOUT_MS, () => finish(false));
    socket.once('error', () => finish(false));
    socket.once('close', () => finish(false));
    socket.once('connect', () => socket.write(API_VERSIONS_REQUEST));
    socket.once('data', (bytes: Buffer) => finish(bytes.length >= 10 && bytes.readInt32BE(4) === 7));
  });
}
