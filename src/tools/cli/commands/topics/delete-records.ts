/** `sluice topics delete-records` */

import type { DeleteRecordsRequest } from '../../../../client/admin/partitions.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { wholeNumberFromJson } from '../../../../common/base/text/json-number.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { planRecordDeletion, previewedDeletions } from '../../../inspect/plans/topics.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { numberList } from '../../input/arguments.ts';
import { readJsonFile } from '../../input/input-file.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { type OffsetSpec, parseOffsetSpec, resolveOffsetRange } from '../../input/offset-range.ts';
import { printOutcomes } from '../../output/outcomes.ts';
import { matchingTopics } from './matching-topics.ts';
import { selectPartitions } from './partitions.ts';

interface DeleteRecordsOptions extends ClientOptions, SafetyOptions, SelectionOptions {
  readonly before?: string;
  readonly partition: readonly string[];
  readonly fromFile?: string;
}

export async function deleteRecords(names: readonly string[], options: DeleteRecordsOptions): Promise<void> {
  const { before, fromFile } = options;
  const isFromOptions = names.length > 0 && before !== undefined && fromFile === undefined;
  const isFromFile = names.length === 0 && before === undefined && fromFile !== undefined;
  if (!isFromOptions && !isFromFile) {
    throw new SluiceError('INVALID_ARGUMENT', 'specify topics and --before, or --from-file alone');
  }
  const selection = new NameSelection('topic', names, options);
  const listed = fromFile === undefined ? undefined : await readOffsetFile(fromFile);
  const spec = before === undefined ? undefined : parseOffsetSpec('--before', before, systemClock.wallMs());
  const numbers = options.partition.flatMap((text) => numberList('--partition', text));
  await using cluster = await openCluster(options, 'sluice-topics');
  const topics = options.regex ? await matchingTopics(new Admin(cluster), selection) : names;
  let deletions: readonly DeleteRecordsRequest[] =
    listed ?? (await resolveOffsets(cluster, topics, { spec: spec!, numbers }));
  const makePlan = async (isShown: boolean) => {
    const plan = await planRecordDeletion(cluster, deletions);
    if (isShown) deletions = previewedDeletions(deletions, plan.offsets);
    return plan;
  };
  if (!(await approve(options, makePlan, options.regex ? 'always' : 'keyboard', 'warn'))) return;
  printOutcomes(
    await new Admin(cluster).deleteRecords(deletions),
    { json: options.json, columns: ['topic', 'partition', 'startOffset'] },
    ({ topic, partition, start }) => ({ topic, partition, startOffset: start }),
  );
}

async function resolveOffsets(
  cluster: Cluster,
  names: readonly string[],
  { spec, numbers }: { readonly spec: OffsetSpec; readonly numbers: readonly number[] },
): Promise<DeleteRecordsRequest[]> {
  const partitions = await selectPartitions(cluster, names, { numbers, internal: true });
  const range = { from: spec, until: undefined };
  const options = { isolation: 'read_uncommitted', stopAtEnd: false } as const;
  const resolved = await resolveOffsetRange(new Admin(cluster), partitions, range, options);
  return resolved.map(({ topic, partition, from }) => ({ topic, partition, before: BigInt(from) }));
}

/** In a kafka-delete-records file, this offset means the end of the partition. */
const END_OFFSET = -1;

async function readOffsetFile(file: string): Promise<DeleteRecordsRequest[]> {
  const { partitions } = ((await readJsonFile('--from-file', file)) ?? {}) as { readonly partitions?: unknown };
  if (!Array.isArray(partitions) || partitions.length === 0) throw invalidFile(file, 'it has no "partitions"');
  const names = new Set<string>();
  return partitions.map((each: unknown, index) => {
    const { topic, partition, offset } = (each ?? {}) as Readonly<Record<string, unknown>>;
    const number = wholeNumberFromJson(partition);
    const before = Number(offset) === END_OFFSET ? 'latest' : wholeNumberFromJson(offset);
    if (typeof topic !== 'string' || number === undefined || before === undefined) {
      throw invalidFile(file, `entry ${index + 1} needs a topic, a partition and an offset`);
    }
    const name = partitionName(topic, number);
    if (names.has(name)) throw invalidFile(file, `it lists ${name} twice`);
    names.add(name);
    return { topic, partition: number, before: before === 'latest' ? before : BigInt(before) };
  });
}

function invalidFile(file: string, problem: string): SluiceError {
  return new SluiceError('INVALID_ARGUMENT', `--from-file ${file}: ${problem}`, {
    remedy: 'Expected format: {"partitions": [{"topic": "orders", "partition": 0, "offset": 42}]}',
  });
}
