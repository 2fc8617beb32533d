/** `sluice topics alter` */

import type { Outcome } from '../../../../client/admin/outcome.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { planNewPartitions } from '../../../inspect/plans/new-partitions.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm, printWarnings, type SafetyOptions } from '../../input/approve.ts';
import { configAssignment, wholeNumber } from '../../input/arguments.ts';
import { printOutcomes } from '../../output/outcomes.ts';
import { dryRunMessage, printMessage } from '../../output/output.ts';
import { confirmConfigChange } from '../config/confirm-change.ts';
import { rejectUnknownConfigs } from '../config/unknown-configs.ts';
import { alterReplicationFactor } from './replication-factor.ts';

interface AlterTopicOptions extends ClientOptions, SafetyOptions {
  readonly partitions?: string;
  readonly config: readonly string[];
  readonly reset: readonly string[];
  readonly replicationFactor?: string;
  readonly execute?: true;
}

interface Change {
  readonly name: string;
  readonly change: string;
  readonly value: string | number | null;
}

export async function alterTopic(name: string, options: AlterTopicOptions): Promise<void> {
  if (options.replicationFactor !== undefined) {
    const factor = wholeNumber('--replication-factor', options.replicationFactor, 1);
    return alterReplicationFactor(name, factor, { ...options, execute: options.execute === true });
  }
  if (options.execute) {
    throw new SluiceError('INVALID_ARGUMENT', '--execute applies only to --replication-factor', {
      remedy: 'Other changes are applied immediately. To preview them, use --dry-run.',
    });
  }
  const { partitions, reset, json, dryRun: validateOnly } = options;
  const set = Object.fromEntries(options.config.map((text) => configAssignment('--config', text)));
  const changesConfigs = options.config.length > 0 || reset.length > 0;
  if (!changesConfigs && partitions === undefined) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'nothing to change: specify --partitions, --config, --reset or --replication-factor',
    );
  }
  const conflict = reset.find((key) => Object.hasOwn(set, key));
  if (conflict !== undefined) {
    throw new SluiceError('INVALID_ARGUMENT', `${conflict} is in both --config and --reset: specify it only once`);
  }
  await using cluster = await openCluster(options, 'sluice-topics');
  const admin = new Admin(cluster);
  const count = partitions === undefined ? undefined : wholeNumber('--partitions', partitions, 1);
  const configChange = { type: 'topic', name, set, remove: reset } as const;
  if (!validateOnly) await confirmConfigChange(cluster, configChange, options);
  const changes: Outcome<Change>[] = [];
  if (count !== undefined) {
    const makePlan = async (_: boolean, isRecheck = false) => {
      const plan = await planNewPartitions(cluster, { name, count }, set['cleanup.policy']);
      if (validateOnly || isRecheck || plan.hazard !== undefined) return plan;
      // Only a known hazard needs a prompt. A rejected change reports its own error.
      printWarnings(plan);
      return undefined;
    };
    if (!validateOnly) await confirm(options, makePlan, 'terminal', 'warn');
    const [outcome] = await admin.createPartitions([{ name, count }], { validateOnly });
    if (validateOnly && outcome!.ok) await confirm(options, makePlan);
    changes.push(outcomeOfChange(outcome!, { name, change: 'partitions', value: count }));
  }
  if (changesConfigs) {
    await rejectUnknownConfigs(admin, { type: 'topic', name }, reset);
    const [outcome] = await admin.alterConfigs([configChange], { validateOnly });
    if (validateOnly && outcome!.ok) await confirmConfigChange(cluster, configChange, options);
    const configChanges: Change[] = [
      ...Object.entries(set).map(([key, value]) => ({ name, change: key, value })),
      ...reset.map((key) => ({ name, change: key, value: null })),
    ];
    // The broker applies all config changes or none, so one error is enough.
    const reported = outcome!.ok ? configChanges : configChanges.slice(0, 1);
    changes.push(...reported.map((change) => outcomeOfChange(outcome!, change)));
  }
  printOutcomes(changes, { json, columns: ['name', 'change', 'value'] }, ({ name: topic, change, value }) => {
    return { name: topic, change, value };
  });
  if (validateOnly) printMessage(dryRunMessage());
}

function outcomeOfChange(outcome: Outcome<object>, change: Change): Outcome<Change> {
  return outcome.ok ? { ...change, ok: true } : { ...change, ok: false, error: outcome.error };
}
