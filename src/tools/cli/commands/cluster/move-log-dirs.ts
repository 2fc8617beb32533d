/** `sluice cluster move-log-dirs` */

import type { LogDirectory, ReplicaMove } from '../../../../client/admin/brokers.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../../client/public/admin/cluster-state.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../../../common/base/units.ts';
import { planDirectoryMoves } from '../../../inspect/plans/reassignments.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm } from '../../input/approve.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { isSelected, parseTopicSelection, type TopicSelection } from '../../input/topic-selection.ts';
import { reportFailures } from '../../output/outcomes.ts';
import { planMessage, printJson, printMessage, printRows, reportError } from '../../output/output.ts';
import { formatBytes, formatCounted, startProgress } from '../../output/progress.ts';

interface MoveLogDirsOptions extends ClientOptions {
  readonly topic: readonly string[];
  readonly from?: string;
  readonly execute: boolean;
  readonly dryRun: boolean;
  readonly watch: boolean;
}

const POLL_INTERVAL_MS = 500;

interface PlannedMove extends ReplicaMove {
  readonly from: string;
  readonly bytes: number;
}

export async function moveLogDirectories(broker: string, path: string, options: MoveLogDirsOptions): Promise<void> {
  const brokerId = wholeNumber('broker', broker);
  if (options.topic.length === 0 && options.from === undefined) {
    throw new SluiceError('INVALID_ARGUMENT', 'no replicas selected: specify --topic, or --from for a whole directory');
  }
  await using cluster = await openCluster(options, 'sluice-cluster');
  const admin = new Admin(cluster);
  const moves = planMoves(await readDirectories(admin, brokerId), brokerId, path, options);
  printPlan(moves, options);
  if (moves.length === 0) return printMessage('nothing to move');
  await confirm(options, () => planDirectoryMoves(moves), 'never');
  if (!options.execute) return printMessage(planMessage(options));
  const outcomes = await admin.moveReplicas(moves);
  reportFailures(outcomes);
  const started = outcomes.filter(({ ok }) => ok);
  if (options.watch) await watchMoves(admin, { brokerId, path, moves: started });
  else if (started.length > 0) printMessage('The move has started. Run the command with --watch to follow it.');
}

async function readDirectories(admin: Admin, broker: BrokerId): Promise<LogDirectory[]> {
  if (!availableBrokers(await admin.describeCluster()).includes(broker)) {
    throw new SluiceError('BROKER_NOT_AVAILABLE', `broker ${broker} is not available`);
  }
  const outcomes = await admin.describeLogDirectories({ brokers: [broker] });
  return outcomes.flatMap((each) => (each.ok ? [each] : []));
}

function planMoves(
  directories: readonly LogDirectory[],
  broker: BrokerId,
  path: string,
  options: MoveLogDirsOptions,
): PlannedMove[] {
  for (const wanted of [path, ...(options.from === undefined ? [] : [options.from])]) {
    if (directories.some((directory) => directory.path === wanted)) continue;
    const known = directories.map((directory) => directory.path).join(', ');
    throw new SluiceError('LOG_DIR_NOT_FOUND', `${wanted} is not an available log directory of broker ${broker}`, {
      remedy: `Choose from ${known}, or add the directory to the broker's log.dirs.`,
    });
  }
  // A future replica is the copy that an earlier move is still writing.
  const replicas = directories.flatMap(({ path: from, replicas: all }) =>
    all.filter(({ future }) => !future).map((replica) => ({ ...replica, from })),
  );
  const selections = options.topic.map(parseTopicSelection);
  for (const selection of selections) checkReplicasExist(selection, replicas, broker);
  return replicas
    .filter(({ from }) => from !== path && from === (options.from ?? from))
    .filter((replica) => selections.length === 0 || isSelected(selections, replica))
    .map(({ topic, partition, from, bytes }) => ({ broker, topic, partition, from, path, bytes }));
}

function checkReplicasExist(
  { topic, partitions }: TopicSelection,
  replicas: readonly { readonly topic: string; readonly partition: number }[],
  broker: BrokerId,
): void {
  const existing = replicas.filter((each) => each.topic === topic).map(({ partition }) => partition);
  const missing = partitions?.find((partition) => !existing.includes(partition));
  if (missing === undefined && existing.length > 0) return;
  const name = missing === undefined ? topic : partitionName(topic, missing);
  throw new SluiceError('REPLICA_NOT_AVAILABLE', `broker ${broker} has no replica of ${name}`);
}

function printPlan(moves: readonly PlannedMove[], { json }: MoveLogDirsOptions): void {
  const rows = moves.map(({ broker, topic, partition, from, path: to, bytes }) => {
    return { broker, topic, partition, from, to, bytes };
  });
  if (json) printJson(rows);
  else if (rows.length > 0) {
    const formatted = rows.map((row) => ({ ...row, bytes: formatBytes(row.bytes) }));
    printRows(formatted, { json: false, columns: ['broker', 'topic', 'partition', 'from', 'to', 'bytes'] });
  }
}

async function watchMoves(
  admin: Admin,
  {
    brokerId,
    path,
    moves,
  }: { readonly brokerId: BrokerId; readonly path: string; readonly moves: readonly ReplicaMove[] },
): Promise<void> {
  const progress = startProgress(moves.length, systemClock);
  for (;;) {
    const directories = await readDirectories(admin, brokerId);
    const replicas = directories.flatMap((directory) => directory.replicas.map((each) => ({ ...each, ...directory })));
    // While a replica moves, the old directory has the replica and the new one has its future replica.
    const copies = moves.map(({ topic, partition }) =>
      replicas.filter((each) => each.topic === topic && each.partition === partition),
    );
    const moving = copies.filter((list) => list.some(({ future }) => future)).length;
    progress.update(moves.length - moving, () => `${formatCounted(moving, 'replica')} still moving`);
    if (moving > 0) {
      await sleep(systemClock, POLL_INTERVAL_MS);
      continue;
    }
    progress.end();
    const moved = copies.filter((list) => list.some((each) => each.path === path)).length;
    if (moved === moves.length) printMessage(`moved ${formatCounted(moved, 'replica')} to ${path}`);
    else {
      const count = formatCounted(moves.length - moved, 'replica');
      const remedy = 'Check the broker log.';
      reportError(new SluiceError('REPLICA_NOT_MOVED', `${count} could not be moved to ${path}`, { remedy }));
    }
    return;
  }
}
