/** `sluice cluster reassign` */
import { SluiceError } from '../../../../common/base/errors.ts';
import { invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { parseTopicSelection } from '../../input/topic-selection.ts';
import { printMessage } from '../../output/output.ts';
import { formatCounted } from '../../output/progress.ts';
import { logDirectoriesOf, planOf, type ReplicaAssignment, readReassignmentFile } from './reassignment-file.ts';
import { type ReassignmentOptions, runReassignment } from './run-reassignment.ts';

interface ReassignOptions extends ReassignmentOptions {
  readonly fromFile?: string;
  readonly topic?: string;
  readonly replicas?: string;
}

export async function reassign(options: ReassignOptions): Promise<void> {
  const assignments = options.cancel ? [] : await assignmentsOf(options);
  const directories = logDirectoriesOf(assignments);
  await runReassignment(options, (state) => {
    const plan = planOf(assignments, state);
    if (directories.length > 0) {
      printMessage(`the file sets the log directory of ${formatCounted(directories.length, 'replica')}`);
    }
    return { ...plan, directories };
  });
}

async function assignmentsOf({ fromFile, topic: selection, replicas }: ReassignOptions): Promise<ReplicaAssignment[]> {
  if (fromFile !== undefined) return readReassignmentFile(fromFile);
  if (selection === undefined || replicas === undefined) {
    throw new SluiceError('INVALID_ARGUMENT', 'specify --topic and --replicas, or --from-file');
  }
  const { topic, partitions } = parseTopicSelection(selection);
  if (partitions === undefined) throw invalidArgument('--topic', selection, `specify the partition, as in ${topic}:0`);
  const target = replicas.split(',').map((id) => wholeNumber('--replicas', id));
  if (new Set(target).size < target.length) throw invalidArgument('--replicas', replicas, 'list each broker only once');
  return [...new Set(partitions)].map((partition) => ({ topic, partition, target, directories: undefined }));
}
