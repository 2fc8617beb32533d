/** Confirmation for `config alter` and `topics alter`, which prompt only if the change loses data or blocks clients. */
import type { ConfigChange } from '../../../../client/admin/configs.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { planConfigChange } from '../../../inspect/plans/configs.ts';
import { confirm, printWarnings, type SafetyOptions } from '../../input/approve.ts';
import { formatTable } from '../../output/output.ts';

/** Throws NOT_CONFIRMED if the user declines. Any other error is left for the change itself to report. */
export function confirmConfigChange(cluster: Cluster, change: ConfigChange, options: SafetyOptions): Promise<void> {
  const makePlan = async (isShown: boolean) => {
    const plan = await planConfigChange(cluster, change, { countsRecords: isShown });
    const { targets, identity } = plan;
    if (options.dryRun && targets?.[0] !== undefined)
      process.stderr.write(formatTable(targets, Object.keys(targets[0])));
    // Only a change that is known to be harmful has an identity.
    if (options.dryRun || identity !== undefined) return plan;
    printWarnings(plan);
    return undefined;
  };
  return confirm(options, makePlan, 'terminal', 'warn');
}
