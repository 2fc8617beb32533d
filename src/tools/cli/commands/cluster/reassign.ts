/** `sluice cluster reassign` */
import { printMessage } from '../../output/output.ts';
import { formatCounted } from '../../output/progress.ts';
import { type MoveOptions, moveReplicas } from './move-replicas.ts';
import { logDirectoriesOf, planOf, readReassignmentFile } from './reassignment-file.ts';

interface ReassignOptions extends MoveOptions {
  readonly fromFile: string;
}

export async function reassign(options: ReassignOptions): Promise<void> {
  const assignments = options.cancel ? [] : await readReassignmentFile(options.fromFile);
  const directories = logDirectoriesOf(assignments);
  await moveReplicas(options, (state) => {
    const plan = planOf(assignments, state);
    if (directories.length > 0) {
      printMessage(`the file sets the log directory of ${formatCounted(directories.length, 'replica')}`);
    }
    return { ...plan, directories };
  });
}
