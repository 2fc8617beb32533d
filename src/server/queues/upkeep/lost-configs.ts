/** Reports the replicas whose topics have lost the config of a queue or of delayed delivery. Nobody can turn those off. */
import { partitionName } from '../../../common/base/units.ts';
import { DELAYED_DELIVERY_CONFIG, QUEUE_CONFIG } from '../../../common/config-names/queues.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';

const CAUSE = 'Apache Kafka drops sluice.* configs from its metadata, and so does a rebuild of the metadata.';

const KINDS: Readonly<Record<string, ProblemKind>> = {
  [QUEUE_CONFIG]: {
    check: 'queue-config-lost',
    severity: 'warning',
    summary: 'Queues have become plain topics: retention deletes unfinished jobs, and finished jobs can run again',
    remedy: `Run "sluice queues create" with the options of the queue. ${CAUSE}`,
  },
  [DELAYED_DELIVERY_CONFIG]: {
    check: 'delay-config-lost',
    severity: 'warning',
    summary: 'Topics have lost delayed delivery: waiting records are not delivered, and new ones are delivered at once',
    remedy: `Set ${DELAYED_DELIVERY_CONFIG}=true for these topics. ${CAUSE}`,
  },
};

export class LostConfigs {
  readonly #lost = new Map<Partition, string[]>();

  onPartitionChanged(partition: Partition): void {
    const { config, marks } = partition.log;
    if (config.queue !== undefined) marks.add(QUEUE_CONFIG);
    const isOn = { [QUEUE_CONFIG]: config.queue !== undefined, [DELAYED_DELIVERY_CONFIG]: config.delaysDelivery };
    const lost = Object.entries(isOn).flatMap(([name, each]) => (!each && marks.names.includes(name) ? [name] : []));
    if (lost.length > 0) this.#lost.set(partition, lost);
    else this.#lost.delete(partition);
  }

  onPartitionRemoved(partition: Partition): void {
    this.#lost.delete(partition);
  }

  *problems(): Iterable<Problem> {
    for (const [{ topic, partition }, names] of this.#lost) {
      const subject = partitionName(topic, partition);
      for (const name of names) yield { kind: KINDS[name]!, subject, failure: { message: `it lacks ${name}` } };
    }
  }
}
