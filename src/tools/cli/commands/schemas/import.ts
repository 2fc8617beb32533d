/** `sluice schemas import` */
import type { RegistryClient } from '../../../../client/schemas/registry-client.ts';
import { readContents } from '../../../../client/schemas/registry-contents.ts';
import { applyImport, type ImportPlan, planImport } from '../../../../client/schemas/registry-import.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { planSchemaImport } from '../../../inspect/plans/schemas.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { otherRegistry, withRegistry } from '../../connection/open-registry.ts';
import { confirm } from '../../input/approve.ts';
import { dryRunMessage, printJson, printMessage, printRows } from '../../output/output.ts';
import { formatCounted, startProgress } from '../../output/progress.ts';
import { onStopSignal } from '../../stop-signals.ts';

export interface ImportOptions extends RegistryFlags {
  readonly from: string;
  readonly dryRun: boolean;
}

const MAX_SHOWN_CONFLICTS = 20;

export async function importSchemas(options: ImportOptions): Promise<void> {
  const source = await otherRegistry(options.from, 'SLUICE_SOURCE_REGISTRY', options);
  const plan = await withRegistry(options, async (target) => {
    if (target.urls.some((url) => source.urls.includes(url))) {
      throw new SluiceError('INVALID_ARGUMENT', '--from names the registry that the schemas would be copied to', {
        remedy: 'Specify the target with --registry, or with --brokers if SLUICE_REGISTRY is not set.',
      });
    }
    const contents = await readContents(source);
    const scopes = [
      ...contents.versions.map(({ subject }) => subject),
      ...contents.configs.keys(),
      ...contents.modes.keys(),
    ];
    const planned = planImport(
      contents,
      await readContents(
        target,
        scopes.filter((scope) => scope !== undefined),
      ),
    );
    if (planned.conflicts.length > 0) throw conflictError(planned.conflicts);
    if (!options.json) {
      const count = formatCounted(new Set(contents.versions.map(({ subject }) => subject)).size, 'subject');
      printMessage(`The source shows ${count} to this user. Subjects that the user cannot see are not imported.`);
    }
    await confirm(options, () => planSchemaImport(planned), 'never');
    if (!options.dryRun) await apply(target, planned);
    return planned;
  });
  const { versions, present, deletions, configs, modes } = plan;
  const counts = {
    imported: versions.length,
    present,
    deleted: deletions.length,
    configs: configs.size,
    modes: modes.size,
  };
  if (options.json) printJson({ ...counts, executed: !options.dryRun });
  else printRows([counts], { json: false, columns: Object.keys(counts) });
  if (options.dryRun) printMessage(dryRunMessage());
}

async function apply(target: RegistryClient, plan: ImportPlan): Promise<void> {
  const interruption = new AbortController();
  const removeSignalHandlers = onStopSignal(() => {
    const remedy = 'Run the import again. It continues where it stopped.';
    interruption.abort(new SluiceError('INTERRUPTED', 'interrupted: not all schemas were imported', { remedy }));
  });
  const progress = startProgress(plan.versions.length, systemClock);
  try {
    const onVersion = (count: number): void => progress.update(count, () => formatCounted(count, 'version'));
    await applyImport(target, plan, { signal: interruption.signal, onVersion });
  } finally {
    progress.end();
    removeSignalHandlers();
  }
}

function conflictError(conflicts: readonly string[]): SluiceError {
  const title = `nothing was imported, because of ${formatCounted(conflicts.length, 'conflict')}:`;
  return new SluiceError('IMPORT_CONFLICT', [title, ...conflicts.slice(0, MAX_SHOWN_CONFLICTS)].join('\n  '), {
    remedy:
      'Import into an empty registry, or remove these versions from the target with sluice schemas delete --permanent.',
  });
}
