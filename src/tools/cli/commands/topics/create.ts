/** `sluice topics create` */

import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { planTopicCreation } from '../../../inspect/plans/topics.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm } from '../../input/approve.ts';
import { configAssignment, invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { printOutcomes } from '../../output/outcomes.ts';
import { dryRunMessage, printMessage } from '../../output/output.ts';

export interface CreateTopicsOptions extends ClientOptions {
  readonly partitions?: string;
  readonly replicationFactor?: string;
  readonly replicaAssignment?: string;
  readonly config: readonly string[];
  readonly ifNotExists: boolean;
  readonly dryRun: boolean;
}

export async function createTopics(names: readonly string[], options: CreateTopicsOptions): Promise<void> {
  const { partitions, replicationFactor, replicaAssignment } = options;
  if (replicaAssignment !== undefined && (partitions ?? replicationFactor) !== undefined) {
    const message = '--replica-assignment cannot be combined with --partitions or --replication-factor';
    throw new SluiceError('INVALID_ARGUMENT', message);
  }
  const settings = {
    partitions: partitions === undefined ? undefined : wholeNumber('--partitions', partitions, 1),
    replicationFactor:
      replicationFactor === undefined ? undefined : wholeNumber('--replication-factor', replicationFactor, 1),
    assignments: replicaAssignment === undefined ? undefined : parseReplicaAssignment(replicaAssignment),
    configs: Object.fromEntries(options.config.map((text) => configAssignment('--config', text))),
  };
  await using cluster = await openCluster(options, 'sluice-topics');
  const outcomes = await new Admin(cluster).createTopics(
    names.map((name) => ({ name, ...settings })),
    { validateOnly: options.dryRun },
  );
  printOutcomes(
    outcomes.filter((each) => each.ok || !(options.ifNotExists && each.error.code === 'TOPIC_ALREADY_EXISTS')),
    { json: options.json, columns: ['name', 'id', 'partitions', 'replicationFactor'] },
    ({ name, id, partitions, replicationFactor }) => ({ name, id, partitions, replicationFactor }),
  );
  const accepted = outcomes.filter(({ ok }) => ok).map(({ name }) => name);
  if (accepted.length > 0) await confirm(options, () => planTopicCreation(accepted, settings.configs), 'never');
  if (options.dryRun && !options.json) printMessage(dryRunMessage());
}

/** Parses the notation of kafka-topics: `1:2,2:3` puts partition 0 on brokers 1 and 2, partition 1 on brokers 2 and 3. */
export function parseReplicaAssignment(text: string): number[][] {
  const option = '--replica-assignment';
  const assignments = text.split(',').map((list) => list.split(':').map((id) => wholeNumber(option, id)));
  const duplicate = assignments.find((ids) => new Set(ids).size !== ids.length);
  if (duplicate !== undefined) throw invalidArgument(option, text, `${duplicate.join(':')} lists a broker twice`);
  if (assignments.every(({ length }) => length === assignments[0]!.length)) return assignments;
  throw invalidArgument(option, text, 'every partition must have the same number of replicas');
}
