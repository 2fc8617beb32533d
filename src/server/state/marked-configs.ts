/**
 * Detects lost topic configs. Each log stores a marker for the configs that cannot be removed, and replicas that have
 * the marker but not the config are reported.
 */
import { partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { Problem } from '../system/problem.ts';
import type { TopicPolicy } from './config-policies.ts';
import { POLICY_CONFIGS } from './sluice-state.ts';

const CAUSE = 'Apache Kafka drops sluice.* configs from its metadata, and so does a rebuild of the metadata.';
const MARKED = POLICY_CONFIGS.flatMap(({ name, policy, whenLost, isMarkedAtOnce }) => {
  if (whenLost === undefined) return [];
  const kind = { ...whenLost, severity: 'warning', remedy: `${whenLost.remedy} ${CAUSE}` } as const;
  return { name, kind, isMarkedAtOnce, hold: policy!('true', '').retentionHolds![0]! };
});

interface Replica extends TopicPartition {
  readonly log: {
    readonly config: { readonly policy: TopicPolicy };
    readonly marks: { readonly names: readonly string[]; add(name: string): void };
  };
}

export class MarkedConfigs {
  readonly #lost = new Map<Replica, typeof MARKED>();

  onPartitionChanged(replica: Replica): void {
    const { config, marks } = replica.log;
    const present = MARKED.filter(({ hold }) => config.policy.retentionHolds?.includes(hold));
    for (const { name, isMarkedAtOnce } of present) if (isMarkedAtOnce) marks.add(name);
    const lost = MARKED.filter(
      (each) => !present.includes(each) && each.hold !== config.policy.endedHold && marks.names.includes(each.name),
    );
    if (lost.length > 0) this.#lost.set(replica, lost);
    else this.#lost.delete(replica);
  }

  onPartitionRemoved(replica: Replica): void {
    this.#lost.delete(replica);
  }

  *problems(): Iterable<Problem> {
    for (const [{ topic, partition }, lost] of this.#lost) {
      const subject = partitionName(topic, partition);
      for (const { name, kind } of lost) yield { kind, subject, failure: { message: `${name} is missing` } };
    }
  }
}
