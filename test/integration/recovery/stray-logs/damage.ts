/** The directories that `capture-damage.ts` has stored. */

import { join } from 'node:path';
import { projectRoot } from '../../../harness/system/paths.ts';
import { restoreTree } from '../../../released/file-tree.ts';

export type Damage = 'healthy' | 'unmounted' | 'reordered' | 'written' | 'metadata-dir';

/** Writes one directory for each kind of damage below `root`. */
export function restoreDamage(root: string): void {
  restoreTree(join(projectRoot, 'test', 'integration', 'recovery', 'stray-logs', 'damaged.json.gz'), root);
}
