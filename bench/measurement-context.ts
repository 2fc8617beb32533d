/** What a measurement needs: a new broker, the size of the load, and a function that records samples. */
import type { RunningBroker } from '../test/harness/system/running-broker.ts';
import type { Reader } from './generators.ts';
import type { Sample } from './report.ts';

export type System = 'sluice' | 'kafka';

export interface Size {
  readonly smallRecords: number;
  readonly largeRecords: number;
  readonly unbatchedRecords: number;
  readonly transactions: number;
  readonly idleMs: number;
  readonly latencySeconds: number;
  /** Size of the record values before compression. */
  readonly compressedMegabytes: number;
  readonly limitMegabytes: number;
  /** Total size that each consumer reads from each topic. */
  readonly readMegabytes: number;
}

export const FULL: Size = {
  smallRecords: 3_000_000,
  largeRecords: 500_000,
  unbatchedRecords: 60_000,
  transactions: 300,
  idleMs: 3000,
  latencySeconds: 10,
  compressedMegabytes: 1000,
  limitMegabytes: 1000,
  readMegabytes: 2000,
};
export const SMOKE: Size = {
  smallRecords: 100_000,
  largeRecords: 20_000,
  unbatchedRecords: 2000,
  transactions: 50,
  idleMs: 500,
  latencySeconds: 1,
  compressedMegabytes: 20,
  limitMegabytes: 20,
  readMegabytes: 20,
};

export interface Setup {
  readonly system: System;
  readonly round: number;
  readonly size: Size;
  /** Names of the measurements to run. If empty, all that are not `optional`. */
  readonly only: readonly string[];
  readonly classPath: string;
  readonly consumer: Reader;
  readonly drain: Reader;
}

export interface MeasurementContext extends Setup {
  readonly broker: RunningBroker;
  readonly pid: number;
  readonly record: (measure: string, unit: string, better: Sample['better'], value: number) => void;
}
