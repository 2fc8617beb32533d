/**
 * Compares the simulated ZooKeeper ensemble, which all simulations use, with a real one: the same random operations
 * must give the same results and the same watch events.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { SluiceError } from '../../../src/common/base/errors.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { type Random, seededRandom, systemRandom } from '../../../src/common/base/random.ts';
import { forEachSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { nodeTransport, type Transport } from '../../../src/common/network/transport.ts';
import { SimulatedEnsemble } from '../../../src/server/zookeeper/ensemble.test-support.ts';
import { ZooKeeperError } from '../../../src/server/zookeeper/errors.ts';
import { openSession } from '../../../src/server/zookeeper/session.ts';
import type { Operation, Stat, ZooKeeper } from '../../../src/server/zookeeper/zookeeper.ts';
import { type Ensemble, findZooKeeper, startEnsemble } from '../../harness/kafka/zookeeper.ts';
import { unusedPorts } from '../../harness/system/ports.ts';

const SEEDS = 12;
const STEPS = 150;
const SESSIONS = 2;
const skip = (await findZooKeeper()).reason ?? false;

/** Sessions with one of the two ensembles, and the watch events that each session got. */
class Sessions {
  readonly #open: (index: number) => ZooKeeper;
  readonly sessions: ZooKeeper[] = [];
  events: string[][] = [];

  constructor(open: (index: number) => ZooKeeper) {
    this.#open = open;
    for (let index = 0; index < SESSIONS; index++) this.reopen(index);
  }

  reopen(index: number): void {
    this.sessions[index] = this.#open(index);
    this.events[index] = [];
  }

  async takeEvents(): Promise<string[]> {
    for (const session of this.sessions) await session.sync('/');
    const events = this.events.map((events) => events.join(' '));
    this.events = this.events.map(() => []);
    return events;
  }

  async close(): Promise<void> {
    for (const session of this.sessions) await session.close();
  }
}

type Step = (world: Sessions) => Promise<unknown>;

/** Returns a random operation that can run on both ensembles. */
function randomStep(random: Random): { readonly description: string; readonly step: Step } {
  const index = random.below(SESSIONS);
  const path = randomPath(random);
  const version = random.below(3) === 0 ? random.below(3) : -1;
  const watch = random.below(2) === 0;
  const watcher = (world: Sessions): ((event: { type: string; path: string }) => void) | undefined =>
    watch ? (event) => world.events[index]!.push(`${event.type}:${event.path}`) : undefined;
  const on = (description: string, call: (session: ZooKeeper, world: Sessions) => Promise<unknown>) => ({
    description: `session ${index}: ${description} ${path} version ${version}${watch ? ' watching' : ''}`,
    step: (world: Sessions) => call(world.sessions[index]!, world),
  });
  const options = { ephemeral: random.below(4) === 0, sequential: random.below(4) === 0 };
  const data = Buffer.from('x'.repeat(random.below(5)));
  const operations = Array.from({ length: 1 + random.below(4) }, () => randomOperation(random));
  switch (random.below(8)) {
    case 0:
    case 1:
      return on(`create ${JSON.stringify(options)}`, async (session) => session.create(path, data, options));
    case 2:
      return on('delete', (session) => session.delete(path, version));
    case 3:
      return on('set', (session) => session.setData(path, data, version));
    case 4:
      return on('exists', (session, world) => session.exists(path, watcher(world)));
    case 5:
      return on('get', (session, world) => session.getData(path, watcher(world)));
    case 6:
      return on('list', async (session, world) => {
        const { children, stat } = await session.getChildren(path, watcher(world));
        return { children: [...children].sort(), stat };
      });
    default:
      return on(`multi ${JSON.stringify(operations)}`, async (session) => (await session.multi(operations)).results);
  }
}

function randomPath(random: Random): string {
  const names = ['a', 'b'];
  const depth = 1 + random.below(2) + (random.below(4) === 0 ? 1 : 0);
  return Array.from({ length: depth }, () => `/${names[random.below(names.length)]}`).join('');
}

function randomOperation(random: Random): Operation {
  const path = randomPath(random);
  const version = random.below(3) - 1;
  switch (random.below(4)) {
    case 0:
      return { kind: 'create', path, data: Buffer.from('m'), options: { sequential: random.below(3) === 0 } };
    case 1:
      return { kind: 'delete', path, version };
    case 2:
      return { kind: 'setData', path, data: Buffer.from('mm'), version };
    default:
      return { kind: 'check', path, version };
  }
}

/** Removes what differs between ensembles: times, and transaction ids except for their order. */
function comparable(answer: unknown): unknown {
  return JSON.parse(
    JSON.stringify(answer ?? null, (_key, value: unknown) => {
      if (typeof value === 'object' && value !== null && 'czxid' in value) return comparableStat(value as Stat);
      return value;
    }),
  );
}

function comparableStat(stat: Stat): unknown {
  const { czxid, mzxid, pzxid, ctimeMs: _c, mtimeMs: _m, ephemeralOwner, ...rest } = stat;
  return { ...rest, ephemeral: ephemeralOwner !== 0n, order: [mzxid > czxid, pzxid > czxid, Math.sign(mzxid - pzxid)] };
}

async function outcome(step: Promise<unknown>): Promise<unknown> {
  try {
    return comparable(await step);
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error;
    return { refused: error.reason, failedOperation: error.failedOperation };
  }
}

let realEnsemble: Ensemble;
before(async () => {
  if (skip === false) realEnsemble = await startEnsemble(3);
});
after(async () => {
  if (skip === false) await realEnsemble.close();
});

function sessionOpener(connect: string, transport: (index: number) => Transport): (index: number) => ZooKeeper {
  return (index) =>
    openSession(
      { connect, sessionTimeoutMs: 10_000, connectionTimeoutMs: 10_000, maxInFlight: 10 },
      { clock: systemClock, random: systemRandom, transport: transport(index), logger: silentLogger },
    );
}

async function compareRandomOperations(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const model = new SimulatedEnsemble({ latencyMs: [0, 0] }, { clock: systemClock, random: seededRandom(seed) });
  const root = `/walk-${seed}-${process.pid}`;
  const ensembles = [
    new Sessions(sessionOpener(`${realEnsemble.connect}${root}`, () => nodeTransport)),
    new Sessions(sessionOpener(`${model.connect}${root}`, (index) => model.transport(String(index)))),
  ] as const;
  try {
    for (const world of ensembles) await world.sessions[0]!.createRoot();
    for (let count = 0; count < STEPS; count++) {
      let { description, step } = randomStep(random);
      if (random.below(40) === 0) {
        const index = random.below(SESSIONS);
        description = `session ${index} closes and a new one opens`;
        step = async (world) => {
          await world.sessions[index]!.close();
          world.reopen(index);
        };
      }
      const [expected, actual] = [await outcome(step(ensembles[0])), await outcome(step(ensembles[1]))];
      const where = `seed ${seed}, step ${count}: ${description}`;
      assert.deepEqual(actual, expected, where);
      assert.deepEqual(await ensembles[1].takeEvents(), await ensembles[0].takeEvents(), `events of ${where}`);
    }
  } finally {
    for (const world of ensembles) await world.close();
    model.close();
  }
}

test('random operations have the same results and events on the simulated ensemble as on a real one', {
  skip,
}, async () => {
  await forEachSeed({ quick: SEEDS, thorough: SEEDS }, compareRandomOperations);
});

test('requests fail with ZOOKEEPER_NOT_CONNECTED if no server listens', async (context) => {
  const [port] = await unusedPorts(1);
  const session = openSession(
    { connect: `127.0.0.1:${port}`, sessionTimeoutMs: 600, connectionTimeoutMs: 300, maxInFlight: 10 },
    { clock: systemClock, random: systemRandom, transport: nodeTransport, logger: silentLogger },
  );
  context.after(() => session.close());
  // The timers of a session do not keep the process alive.
  const keepAlive = setInterval(() => undefined, 1000);
  context.after(() => clearInterval(keepAlive));
  await assert.rejects(
    session.exists('/a'),
    (error) => error instanceof SluiceError && error.code === 'ZOOKEEPER_NOT_CONNECTED',
  );
});
