export interface Result {
  readonly records: number;
  readonly ms: number;
  /** User and system time of the client's process. */
  readonly cpuMs: number;
}

/** Operations that each client must have. */
export interface LoadedClient {
  /** Resolves when all in-sync replicas have acknowledged the records. */
  send(topic: string, values: readonly Buffer[]): Promise<unknown>;
  /** Reads records one by one from the beginning. */
  consume(topic: string, records: number): Promise<Result>;
}

const RECORDS = 100;

/** The loads that produce, with the number of records that a call sends. */
export const PRODUCING = {
  single: { records: 1, call: (client, topic, value) => client.send(topic, [value]) },
  concurrent: {
    records: RECORDS,
    call: (client, topic, value) => Promise.all(Array.from({ length: RECORDS }, () => client.send(topic, [value]))),
  },
  batch: { records: RECORDS, call: (client, topic, value) => client.send(topic, new Array(RECORDS).fill(value)) },
} as const satisfies Record<
  string,
  { records: number; call: (client: LoadedClient, topic: string, value: Buffer) => Promise<unknown> }
>;

let groups = 0;

export function newGroupId(): string {
  return `bench-${process.pid}-${++groups}`;
}

/** Counts records, and measures the time until the last. It starts before the first, because some clients decode many ahead. */
export class Count {
  readonly #expected: number;
  #bytes = 0;
  #records = 0;
  readonly #startedMs = performance.now();
  #endedMs = 0;
  readonly #startedCpuMs = cpuMs();
  #endedCpuMs = 0;

  constructor(expected: number) {
    this.#expected = expected;
  }

  /** Returns true for the last record. */
  add(value: Buffer | null): boolean {
    this.#bytes += value?.length ?? 0;
    if (++this.#records < this.#expected) return false;
    this.#endedMs = performance.now();
    this.#endedCpuMs = cpuMs();
    return true;
  }

  get result(): Result {
    if (this.#bytes === 0) throw new Error('the client read no records');
    const ms = this.#endedMs - this.#startedMs;
    return { records: this.#records, ms, cpuMs: this.#endedCpuMs - this.#startedCpuMs };
  }
}

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
