/** `sluice mirrors create` */

import type { MirrorPlan, NewMirror } from '../../../../client/admin/mirror-types.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { formatBytes, formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { planMirrorCreation } from '../../../inspect/plans/mirrors.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm } from '../../input/approve.ts';
import { byteCount, configAssignment, wholeNumber } from '../../input/arguments.ts';
import { dryRunMessage, formatTable, printJson, printLine, printMessage } from '../../output/output.ts';
import { printLeftBehind, printProblems, printRanges } from './display.ts';
import { readSource, type SourceFlags } from './source-credentials.ts';

interface CreateOptions extends ClientOptions, SourceFlags {
  readonly topic: readonly string[];
  readonly exclude: readonly string[];
  readonly group: readonly string[];
  readonly config: readonly string[];
  readonly replicationFactor?: string;
  readonly throttle?: string;
  readonly acls: boolean;
  readonly schemas: boolean;
  readonly reverse: boolean;
  readonly replaceSchemas: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

const SCHEMAS = { topic: 'the schemas topic', registry: "the registry's schemas", none: 'no schemas' };

export async function createMirror(name: string, options: CreateOptions): Promise<void> {
  const mirror = await mirrorOf(name, options);
  await using cluster = await openCluster(options, 'sluice-mirrors');
  const admin = new Admin(cluster);
  const plan = await admin.planMirror(mirror);
  if (!options.json) printPlan(plan);
  for (const pattern of [...options.topic, ...options.exclude].filter((each) => each.includes('.*')))
    printMessage(`note: "${pattern}" is not a regular expression: the dot matches only a literal dot`);
  const problems = plan.missingRights.length + plan.conflicts.length;
  const makePlan = async (_: boolean, isRecheck = false) =>
    planMirrorCreation(cluster, mirror, isRecheck ? await admin.planMirror(mirror) : plan);
  if (problems === 0) await confirm(options, makePlan, options.reverse ? 'always' : 'never');
  if (options.dryRun || problems > 0) {
    if (options.json) printJson({ ...plan, executed: false });
    if (problems === 0) return printMessage(dryRunMessage());
    throw new SluiceError(
      'POLICY_VIOLATION',
      `mirror ${name} cannot be created: its plan has ${formatCounted(problems, 'problem')}`,
    );
  }
  const created = await admin.createMirror(mirror);
  if (options.json) printJson({ ...created, executed: true });
  else printMessage(`created mirror ${name}; run "sluice mirrors describe ${name}" to see its progress`);
}

async function mirrorOf(name: string, options: CreateOptions): Promise<NewMirror> {
  const { topic: topics, exclude, acls, schemas, reverse, replicationFactor, throttle } = options;
  if (!schemas && options.fromRegistry !== undefined)
    throw new SluiceError('INVALID_ARGUMENT', 'use either --from-registry or --no-schemas');
  return {
    name,
    ...(await readSource(options, { usesRegistry: schemas && !reverse })),
    topics,
    exclude,
    groups: options.group,
    acls,
    schemas,
    reverse,
    ...(options.replaceSchemas && { replaceSchemas: true }),
    configs: Object.fromEntries(options.config.map((each) => configAssignment('--config', each))),
    ...(replicationFactor !== undefined && {
      replicationFactor: wholeNumber('--replication-factor', replicationFactor, 1),
    }),
    ...(throttle !== undefined && { maxBytesPerSecond: byteCount('--throttle', throttle) }),
  };
}

function printPlan({
  sourceClusterId,
  topics,
  groups,
  schemas,
  tails,
  missingRights,
  conflicts,
  notes,
  leftBehind,
}: MirrorPlan): void {
  const rows = topics.map((each) => ({
    ...each,
    topic: each.name,
    size: each.estimatedBytes === null ? null : formatBytes(each.estimatedBytes),
  }));
  if (rows.length > 0) printLine(formatTable(rows, ['topic', 'partitions', 'records', 'size']));
  const bytes = formatBytes(topics.reduce((sum, each) => sum + (each.estimatedBytes ?? 0), 0));
  const size = `${rows.some(({ size }) => size === null) ? 'at least' : 'about'} ${bytes}`;
  const counts = `${formatCounted(topics.length, 'topic')} with ${size}, ${formatCounted(groups, 'group')}`;
  printLine(`From cluster ${visibleText(sourceClusterId)}: ${counts}, ${SCHEMAS[schemas]}`);
  printRanges('Saved to other topics and then truncated:', tails);
  for (const note of notes) printLine(`note: ${visibleText(note)}`);
  printLeftBehind(leftBehind);
  printProblems('missing permission', missingRights);
  printProblems('conflict', conflicts);
}
