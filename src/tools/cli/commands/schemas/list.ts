/** `sluice schemas list` and `versions` */

import { PARALLEL_REQUESTS, readVersions } from '../../../../client/schemas/registry-contents.ts';
import { unlessNotFound } from '../../../../client/schemas/registry-errors.ts';
import { inParallel } from '../../../../common/base/scheduling/semaphore.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { withRegistry } from '../../connection/open-registry.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { printRows, type Row } from '../../output/output.ts';
import { VERSION_COLUMNS, versionRow } from './versions.ts';

interface VersionsOptions extends RegistryFlags {
  readonly deleted: boolean;
}

export interface ListOptions extends VersionsOptions, SelectionOptions {
  readonly prefix?: string;
  readonly context?: string;
}

export async function listSubjects(names: readonly string[], options: ListOptions): Promise<void> {
  const selection = new NameSelection('subject', names, options);
  const { deleted, context, prefix = '' } = options;
  const qualified = context === undefined ? prefix : `:.${context.replace(/^\./, '')}:${prefix}`;
  const rows = await withRegistry(options, async (registry) => {
    const subjects = await registry.subjects({ prefix: qualified || undefined, deleted });
    return inParallel(selection.filter(subjects, String).sort(), PARALLEL_REQUESTS, async (subject) => {
      const live = await registry.version(subject, 'latest').catch(unlessNotFound);
      if (live !== undefined) return [{ ...versionRow(live), deleted: false }];
      if (!deleted) return [];
      const last = (await registry.versions(subject, { deleted })).reduce((one, other) => Math.max(one, other));
      return [{ ...versionRow(await registry.version(subject, last, { deleted })), deleted }];
    });
  });
  print(rows.flat(), options);
}

export async function listVersions(subject: string, options: VersionsOptions): Promise<void> {
  const versions = await withRegistry(options, (registry) => readVersions(registry, subject, options));
  print(
    versions.map((each) => ({ ...versionRow(each), deleted: each.deleted })),
    options,
  );
}

function print(rows: readonly Row[], { json, deleted }: VersionsOptions): void {
  printRows(rows, { json, columns: deleted ? [...VERSION_COLUMNS, 'deleted'] : VERSION_COLUMNS });
}
