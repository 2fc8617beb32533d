/** Sends loads to the Java producer in native/Spread.java. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { endChild, endWithThisProcess } from '../../test/harness/system/program.ts';
import { nativeDirectory } from '../harness/native-program.ts';

export interface LoadResult {
  readonly recordsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export interface SpreadProducer extends AsyncDisposable {
  /** One load at a time. */
  run(rate: number | 'max' | 'sync', seconds: number): Promise<LoadResult>;
}

/** The optimizing compiler would take CPU time from the brokers. */
const JVM_FLAGS = [
  '-Xmx1G',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
];

export function startSpreadProducer(classPath: string, brokers: string, topic: string): SpreadProducer {
  const parameters = [...JVM_FLAGS, '-cp', classPath, join(nativeDirectory, 'Spread.java'), brokers, topic];
  const child = spawn('java', parameters, { stdio: ['pipe', 'pipe', 'inherit'] });
  endWithThisProcess(child);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async run(rate, seconds) {
      child.stdin.write(`${rate} ${seconds}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error('the Java producer has exited');
      const [recordsPerSecond, p50Ms, p99Ms] = value.split(' ').map(Number) as [number, number, number];
      return { recordsPerSecond, p50Ms, p99Ms };
    },
    [Symbol.asyncDispose]: () => endChild(child, 0),
  };
}
