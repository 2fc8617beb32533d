/** Each row of the table of own state is lost, older than the rest, and copied. The outcome is the one in its cell. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { SluiceError } from '../../../src/common/base/errors.ts';
import { poll } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { groupOptionNames } from '../../../src/server/config/group-config.ts';
import { topicOptionNames } from '../../../src/server/config/topic-options.ts';
import { type Outcome, patternOf, SLUICE_STATE, type StateRow } from '../../../src/server/state/sluice-state.ts';
import { filesIn } from '../../../src/server/system/process/installed-files.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { loseZnode, sluiceZnodes } from './lost-znode.ts';
import { MIRRORED, type RunningNode, StockedNode, served, upload } from './stocked-node.ts';
import { keyOf, type Piece, type Place, readPieces } from './stored-pieces.ts';
import { type OnNode, WALKS, type Walk } from './walks.ts';

const ACCIDENTS = ['lost', 'older', 'copied'] as const;
type Accident = (typeof ACCIDENTS)[number];
const TABLE = Object.entries(SLUICE_STATE) as [Place, readonly StateRow[]][];
const LINUX_ONLY_ROWS = ['volumes/*', 'sluice.volume:*'];
const WAIT = { pauseMs: 10 };

const PARTITION_FILE =
  /^[^/]+\/(\d{20}(-\d{10})?\.(log|index|timeindex|txnindex|snapshot|checkpoint)(\.deleted)?|leader-epoch-checkpoint|partition\.metadata|quorum-state)$/;
const DIRECTORY_FILE =
  /^(meta\.properties|\.lock|\.kafka_cleanshutdown|(recovery-point|log-start|cleaner|replication)-offset-checkpoint)$/;

/** Files and keys are Sluice's own unless Kafka has the name. Configs and features are if their name says so. */
function isKafkas({ place, name }: Piece): boolean {
  if (place === 'file') return PARTITION_FILE.test(name) || DIRECTORY_FILE.test(name);
  if (place === 'object') return /^[^/]+\/\d+\/\d{20}-[\w-]{22}\.(log|indexes|rsm-manifest)$/.test(name);
  if (place === 'property') return ['version', 'cluster.id', 'node.id', 'directory.id'].includes(name);
  return place !== 'machine' && !name.startsWith('sluice') && !name.includes(' ');
}

function rowOf({ place, name }: Pick<Piece, 'place' | 'name'>): string | undefined {
  return SLUICE_STATE[place].find(([pattern]) => patternOf(pattern).test(name))?.[0];
}

const [node, foreign] = [new StockedNode(), new StockedNode()];
let source: InProcessNode;
let usual: Awaited<ReturnType<typeof served>>;

before(async () => {
  source = await startTestBroker();
  const brokers = `127.0.0.1:${source.port}`;
  await using client = new Client({ brokers });
  await using producer = client.producer();
  for (const name of MIRRORED) {
    await client.admin().createTopic({ name, partitions: 1 });
    await producer.send({ topic: name, value: name });
  }
  await Promise.all([node.stock(brokers), foreign.stock(brokers)]);
  await using running = await node.start();
  usual = await served(running);
});
after(async () => {
  await source?.close();
  for (const each of [node, foreign]) each.remove();
});

it('a populated node serves all its data and reports no problems', async () => {
  await node.reset();
  await using running = await node.start();
  assert.deepEqual(await served(running), {
    orders: 'order 1,order 2',
    events: 'event 1,event 2',
    finished: 'done',
    waiting: 'delayed',
    schemas: '["subject1","subject2"]',
    readOnly: 'restoring,attached,following',
  });
  await upload(running, 'more');
  assert.deepEqual(await reportsOf(running), []);
});

it('all Sluice-specific state in a populated node, its bucket and its znodes has a row in SLUICE_STATE', async () => {
  const options = [
    ...topicOptionNames.map((name) => ({ place: 'topicConfig', name, value: '' }) as const),
    ...groupOptionNames.map((name) => ({ place: 'groupConfig', name, value: '' }) as const),
  ];
  const znodes = (await sluiceZnodes()).map((name) => ({ place: 'znode', name, value: '' }) as const);
  const own = [...node.older, ...node.present, ...options].filter((each) => !isKafkas(each));
  assert.deepEqual([...own, ...znodes].filter((each) => rowOf(each) === undefined).map(keyOf), []);
});

for (const [place, rows] of TABLE) {
  describe(place, () => {
    for (const [name, , , , ...outcomes] of rows) {
      for (const [index, accident] of ACCIDENTS.entries()) {
        const expected = outcomes[index] as Outcome;
        const walk = (WALKS[place] as Record<string, readonly Walk[]>)[name]?.[index];
        const how = walk?.kind === 'never' ? walk.why : (walk?.kind ?? 'no walk');
        const skip =
          LINUX_ONLY_ROWS.includes(name) && process.platform !== 'linux' && 'only Linux has the mount tables';
        it(`${name}, if ${accident}: ${expected} (${how})`, { skip }, async () => {
          assert.ok(walk, 'each row has a walk');
          assert.equal(await outcomeOf({ place, name, accident, expected }, walk), expected);
        });
      }
    }
  });
}

interface Cell {
  readonly place: Place;
  readonly name: string;
  readonly accident: Accident;
  /** It only says what to wait for. */
  readonly expected: Outcome;
}

async function outcomeOf(cell: Cell, walk: Walk): Promise<Outcome> {
  switch (walk.kind) {
    case 'node':
      return walkOnNode(cell, walk);
    case 'zookeeper':
      return loseZnode(cell.name);
    case 'absent':
      assert.deepEqual([cell.accident, ofRow(cell, node.present)], ['lost', []]);
      return 'accepted';
    case 'elsewhere':
      assert.ok(hasTest(walk.file, walk.title), `${walk.file} has the test "${walk.title}"`);
      assert.notEqual(cell.expected, 'never');
      return cell.expected;
    case 'never':
      return 'never';
  }
}

async function walkOnNode(cell: Cell, walk: OnNode): Promise<Outcome> {
  const { removed, added } = damageOf(cell, walk);
  assert.ok(removed.length + added.length > 0, 'the accident changes something');
  await node.reset(removed, added);
  let running: RunningNode;
  try {
    running = await node.start();
  } catch (error) {
    if (!(error instanceof SluiceError) || walk.says === undefined) throw error;
    assert.match(error.message, walk.says);
    return 'refused';
  }
  await using _ = running;
  const { says } = walk;
  if (says !== undefined) {
    const reports = await poll(
      () => reportsOf(running),
      (all) => all.some((each) => says.test(each)),
      WAIT,
    );
    if (reports.some((each) => says.test(each))) return 'reported';
  }
  assert.deepEqual(await served(running), { ...usual, ...walk.serves });
  if (cell.place === 'object') await upload(running, 'more');
  await walk.next?.(running);
  // The owner has written it again, or has replaced or removed everything that the accident has left.
  const isRepaired = (pieces: readonly Piece[]): boolean => {
    const found = ofRow(cell, pieces);
    const left = added.filter((each) => has(found, each));
    if (added.length === 0) return found.some((each) => !has(ofRow(cell, node.present), each) || has(removed, each));
    return left.length === 0;
  };
  if (cell.expected === 'repaired' && !walk.atStop) await poll(() => isRepaired(running.pieces()), Boolean, WAIT);
  assert.deepEqual(await reportsOf(running), []);
  await running.stop();
  return isRepaired(readPieces(node.home)) ? 'repaired' : 'accepted';
}

function damageOf(cell: Cell, { leaves, onto }: OnNode): { removed: Piece[]; added: Piece[] } {
  const { place, accident } = cell;
  const present = ofRow(cell, node.present);
  if (accident === 'lost') return { removed: present, added: [] };
  if (leaves !== undefined)
    return { removed: [], added: Object.entries(leaves).map(([name, value]) => ({ place, name, value })) };
  if (onto !== undefined) {
    const copies = present.map((each) =>
      place === 'file' ? { ...each, name: each.name.replace(/^[^/]+/, `${onto}-0`) } : { ...each, of: onto },
    );
    return { removed: [], added: [...new Map(copies.map((each) => [keyOf(each), each])).values()] };
  }
  if (accident === 'older') {
    const older = ofRow(cell, node.older);
    return { removed: present.filter((each) => !has(older, each)), added: older.filter((each) => !has(present, each)) };
  }
  // A copy gets the time of the copying.
  return { removed: [], added: ofRow(cell, foreign.present).map((each) => ({ ...each, modifiedMs: Date.now() })) };
}

function ofRow({ place, name }: Cell, pieces: readonly Piece[]): Piece[] {
  return pieces.filter((each) => each.place === place && rowOf(each) === name);
}

function has(pieces: readonly Piece[], piece: Piece): boolean {
  return pieces.some((each) => keyOf(each) === keyOf(piece) && each.value === piece.value);
}

/** The monitor logs each finding. */
async function reportsOf({ services, broker }: RunningNode): Promise<string[]> {
  await services.problems.inspect();
  const lines = broker.lines.filter(({ level }) => level !== 'info');
  return lines.map(({ message, fields }) => `${message} ${JSON.stringify(fields)}`);
}

/** Without `node_modules`, where the clients of the compatibility tests have a link back to the project. */
const TEST_FILES = ['src', 'test'].flatMap((folder) => filesIn(join(projectRoot, folder)));

function hasTest(file: string, title: string): boolean {
  const files = TEST_FILES.filter((path) => path.replaceAll('\\', '/').endsWith(file));
  return files.some((path) => readFileSync(path, 'utf8').includes(`'${title}'`));
}
