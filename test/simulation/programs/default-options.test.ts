/**
 * Generated programs that set no option skip no record. A seed draws an interface and a sequence of deployments, crashes and
 * changes of the topic. Whenever the service has had time to catch up, it must have handled every record that the log still has.
 */
import assert from 'node:assert/strict';
import type { Client } from '../../../src/client/public/client.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import { atDepth, firstSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { NAMES } from './native-program.ts';
import type { ProgramRun } from './program-run.ts';
import { scenario } from './scenario.ts';

const { topic, groupId } = NAMES;
const READING = { groupId, topics: [topic] };
/** A running member notices a new partition when its metadata expires. */
const CATCH_UP_MS = 400_000;
const STEPS = 8;

type Handle = (record: { readonly value: Buffer | null }) => void;

/** Manual commits cannot do without `autoCommit: false`. */
const LOOPS: Record<string, (client: Client, handle: Handle) => Promise<void>> = {
  async records(client, handle) {
    for await (const record of client.consumer(READING)) handle(record);
  },
  async batches(client, handle) {
    for await (const batch of client.consumer(READING).batches()) for (const record of batch) handle(record);
  },
  run: (client, handle) => client.consumer(READING).run(handle),
  runBatches: (client, handle) => client.consumer(READING).runBatches((records) => records.forEach(handle)),
  async manualCommits(client, handle) {
    const consumer = client.consumer({ ...READING, autoCommit: false });
    for await (const record of consumer) {
      handle(record);
      // A deleted topic takes its group with it.
      await consumer.commit().catch(() => undefined);
    }
  },
  async withoutGroup(client, handle) {
    for await (const record of client.consumer({ topics: [topic] })) handle(record);
  },
  async shareConsumer(client, handle) {
    for await (const record of client.shareConsumer(READING)) {
      handle(record);
      void record.accept();
    }
  },
};

class Service {
  readonly history: string[] = [];
  readonly #run: ProgramRun;
  readonly #api: string;
  readonly #handled = new Set<string>();
  /** The committed records that each partition still has. */
  #log: { readonly value: string; readonly offset: bigint }[][] = [[]];
  #client: Client | undefined;
  #failure: unknown;
  #starts = 0;
  #sent = 0;

  constructor(run: ProgramRun, api: string) {
    this.#run = run;
    this.#api = api;
  }

  /** The steps that a seed can draw. */
  readonly steps: Record<string, () => Promise<void>> = {
    stop: async () => {
      await this.#client?.close();
      this.#client = undefined;
    },
    crash: async () => {
      if (this.#client !== undefined) this.#run.processOf(this.#starts).kill();
      this.#client = undefined;
    },
    catchUp: async () => {
      if (this.#client === undefined) this.#start();
      const skipped = () => this.#log.flat().filter(({ value }) => !this.#handled.has(value));
      for (let waitedMs = 0; waitedMs < CATCH_UP_MS && (waitedMs < 5000 || skipped().length > 0); waitedMs += 1000)
        await this.#run.sleep(1000);
      const aborted = [...this.#handled].filter((value) => value === 'aborted');
      assert.deepEqual([this.#failure, skipped(), aborted], [undefined, [], []], this.history.join(', '));
    },
    send: () => this.#send(),
    addPartition: async () => {
      await this.#run.admin.createPartitions([{ name: topic, count: this.#log.push([]) }]);
      await this.#send();
    },
    recreate: async () => {
      await this.#run.admin.deleteTopic(topic);
      await this.#run.admin.createTopic({ name: topic, partitions: 1 });
      this.#log = [[]];
      await this.#send();
    },
    /** Removes the first of the new records, and with it the position of a service that is down. */
    expire: async () => {
      await this.#send();
      this.#log = this.#log.map((records) => records.slice(-2));
      await this.#run.admin.deleteRecords(
        this.#log.map(([first], partition) => ({ topic, partition, before: first.offset })),
      );
    },
    abort: async () => {
      await using client = this.#run.producerProcess.client();
      const aborting = client.producer({ transactionalId: 'shop' }).transaction(async (transaction) => {
        await transaction.send({ topic, partition: 0, value: 'aborted' });
        throw new Error('declined');
      });
      await assert.rejects(aborting, /declined/);
      await this.#send();
    },
  };

  #start(): void {
    this.#client = this.#run.processOf(++this.#starts).client({ logger: { warn: () => undefined } });
    LOOPS[this.#api](this.#client, ({ value }) => void this.#handled.add(String(value))).catch((error) => {
      this.#failure = error;
    });
  }

  /** Three records for each partition, from a producer that has no old metadata. */
  async #send(): Promise<void> {
    await this.#run.sleep(100);
    await using client = this.#run.producerProcess.client();
    const producer = client.producer();
    for (const [partition, records] of this.#log.entries()) {
      for (let count = 0; count < 3; count++) {
        const value = `${this.#sent++}`;
        records.push({ value, offset: (await producer.send({ topic, partition, value })).offset });
      }
    }
  }
}

async function play(run: ProgramRun, api: string, draw: (names: string[]) => string[]): Promise<void> {
  const service = new Service(run, api);
  for (const step of [...draw(Object.keys(service.steps)), 'catchUp', 'stop']) {
    service.history.push(step);
    await service.steps[step]();
  }
}

const APIS = Object.keys(LOOPS);

for (const api of APIS) {
  scenario(`${api} misses nothing after each kind of change during a deployment`, (run) =>
    play(run, api, () =>
      ['addPartition', 'recreate', 'expire', 'abort'].flatMap((change) => ['catchUp', 'stop', change]),
    ),
  );
  scenario(`${api} misses nothing after each kind of change while it runs`, (run) =>
    play(run, api, () => ['addPartition', 'recreate', 'expire', 'abort'].flatMap((change) => ['catchUp', change])),
  );
}

for (let seed = firstSeed; seed < firstSeed + APIS.length * atDepth({ quick: 2, thorough: 5 }); seed++) {
  const api = APIS[seed % APIS.length];
  const random = seededRandom(seed);
  const draw = (names: string[]) => Array.from({ length: STEPS }, () => names[random.below(names.length)]);
  scenario(`the program of seed ${seed} skips no record (${api})`, (run) => play(run, api, draw), { seed });
}
