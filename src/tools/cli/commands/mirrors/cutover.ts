/** `sluice mirrors promote` and `failover` */

import type { MirrorSwitch } from '../../../../client/admin/mirror-types.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { planMirrorCutover } from '../../../inspect/plans/mirrors.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { ExitCode } from '../../exit-codes.ts';
import { confirm } from '../../input/approve.ts';
import { duration } from '../../input/times.ts';
import { dryRunMessage, printJson, printMessage } from '../../output/output.ts';
import { printCutover } from './display.ts';

interface CutoverOptions extends ClientOptions {
  readonly topic: readonly string[];
  readonly migratedGroup?: readonly string[];
  readonly wait: string;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

const DONE =
  'The topics can now take writes. Point your clients at this cluster. The source cluster still accepts client requests.';
const PARTLY_DONE =
  'These topics can now take writes. Point only their clients at this cluster. The source cluster still accepts client requests.\nTopics that are still mirrored stay read-only.';

export async function runCutover(kind: MirrorSwitch['kind'], name: string, options: CutoverOptions): Promise<void> {
  const { topic: topics, dryRun } = options;
  const settings = { topics, timeoutMs: Math.max(1, Math.round(duration('--wait', options.wait))) };
  await using cluster = await openCluster(options, 'sluice-mirrors');
  const admin = new Admin(cluster);
  const run = (dryRun: boolean) =>
    kind === 'promote'
      ? admin.promoteMirror(name, { ...settings, migratedGroups: options.migratedGroup, dryRun })
      : admin.failOverMirror(name, { ...settings, dryRun });
  if (!dryRun) await confirm(options, async () => planMirrorCutover(name, topics, await run(true)), 'always');
  const result = await run(dryRun);
  if (result.refusal !== null) process.exitCode = ExitCode.FAILED;
  if (options.json) return printJson(result);
  printCutover(result);
  if (result.refusal !== null) return;
  // The report above already shows the rest of the plan.
  await confirm(options, () => ({ action: planMirrorCutover(name, topics, result).action }), 'never');
  printMessage(dryRun ? dryRunMessage() : topics.length > 0 ? PARTLY_DONE : DONE);
}
