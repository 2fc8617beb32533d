/** `sluice config alter` */

import type { ResourceType } from '../../../../client/admin/configs.ts';
import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { shownValue } from '../../../../server/config/hidden-values.ts';
import { MIN_IN_SYNC } from '../../../../server/config/min-isr.ts';
import { brokersDeriveMinIsr } from '../../../inspect/cluster/min-isr.ts';
import { checkNoLockout } from '../../../inspect/plans/configs.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import type { SafetyOptions } from '../../input/approve.ts';
import { configAssignment } from '../../input/arguments.ts';
import { noteUnknownName } from '../../input/name-selection.ts';
import { dryRunMessage, printMessage, printRows, type Row, reportError } from '../../output/output.ts';
import { confirmConfigChange } from './confirm-change.ts';
import { rejectUnknownConfigs } from './unknown-configs.ts';

interface AlterConfigOptions extends ClientOptions, SafetyOptions {
  readonly set: readonly string[];
  readonly reset: readonly string[];
  readonly append: readonly string[];
  readonly subtract: readonly string[];
}

type Change = 'set' | 'append' | 'subtract' | 'reset';

export async function alterConfig(
  type: ResourceType,
  name: string | undefined,
  options: AlterConfigOptions,
): Promise<void> {
  const parse = (change: 'set' | 'append' | 'subtract') =>
    Object.fromEntries(options[change].map((text) => configAssignment(`--${change}`, text)));
  const [set, append, subtract] = [parse('set'), parse('append'), parse('subtract')];
  const changes: (readonly [Change, string, string | null])[] = [
    ...Object.entries(set).map(([config, value]) => ['set', config, value] as const),
    ...Object.entries(append).map(([config, value]) => ['append', config, value] as const),
    ...Object.entries(subtract).map(([config, value]) => ['subtract', config, value] as const),
    ...options.reset.map((config) => ['reset', config, null] as const),
  ];
  if (changes.length === 0) {
    throw new SluiceError('INVALID_ARGUMENT', 'nothing to change: specify --set, --reset, --append or --subtract');
  }
  if (name === undefined && type !== 'broker') {
    throw new SluiceError('INVALID_ARGUMENT', `specify the name of the ${type}`);
  }
  await using cluster = await openCluster(options, 'sluice-config');
  const admin = new Admin(cluster);
  // The empty name stands for the cluster-wide default of all brokers.
  const resource = { type, name: name ?? '' };
  await rejectUnknownConfigs(admin, resource, options.reset);
  const configChange = { ...resource, set, append, subtract, remove: options.reset };
  checkNoLockout(configChange);
  if (!options.dryRun) await confirmConfigChange(cluster, configChange, options);
  const [outcome] = await admin.alterConfigs([configChange], { validateOnly: options.dryRun });
  if (!outcome!.ok) {
    reportError(outcome!.error);
    return;
  }
  if (options.dryRun) await confirmConfigChange(cluster, configChange, options);
  if (type === 'group') {
    const known = (await listAvailableGroups(cluster)).results.map(({ id }) => id);
    noteUnknownName('group', resource.name, known, ', so its configs apply only once it exists');
  }
  if (type === 'broker' && resource.name === '' && Number(set[MIN_IN_SYNC]) === 1) await noteDerivedMinIsr(admin);
  const shownName = options.json ? resource.name : resource.name || '(all)';
  const rows = changes.map(([change, config, value]): Row => {
    return { type, name: shownName, config, change, value: value === null ? null : shownValue(config, value) };
  });
  printRows(rows, { json: options.json, columns: ['type', 'name', 'config', 'change', 'value'] });
  if (options.dryRun) printMessage(dryRunMessage());
}

async function noteDerivedMinIsr(admin: Admin): Promise<void> {
  if (!(await brokersDeriveMinIsr(admin).catch(recoverWith(false)))) return;
  printMessage(
    `Partitions with three or more replicas still require two in-sync replicas. To lower that, run \`sluice topics alter TOPIC --config ${MIN_IN_SYNC}=1\`, or set ${MIN_IN_SYNC}=1 in every broker's configuration file.`,
  );
}
