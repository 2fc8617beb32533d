/** The mirrored partitions that this broker leads, by mirror and topic. */
import { type Family, family } from '../../../http/metrics/exposition.ts';
import type { PartitionReport } from '../../../mirror/parts.ts';
import { METRICS } from './catalogue.ts';

interface TopicStats {
  readonly labels: readonly string[];
  lagRecords: number;
  lagSeconds: number;
  copiedBytes: number;
  readonly states: Map<string, number>;
}

export function mirrorFamilies(reports: ReadonlyMap<string, readonly PartitionReport[]>): Family[] {
  const topics = [...reports].flatMap(([mirror, partitions]) => sumByTopic(mirror, partitions));
  if (topics.length === 0) return [];
  const states = topics.flatMap(({ labels, states }) =>
    [...states].map(([state, count]) => ({ labels, state, count })),
  );
  const known = (field: 'lagRecords' | 'lagSeconds') => topics.filter((each) => !Number.isNaN(each[field]));
  return [
    family(METRICS.mirrorLagRecords, known('lagRecords'), (each) => [each.labels, each.lagRecords]),
    family(METRICS.mirrorLagSeconds, known('lagSeconds'), (each) => [each.labels, each.lagSeconds]),
    family(METRICS.mirrorCopiedBytes, topics, (each) => [each.labels, each.copiedBytes]),
    family(METRICS.mirrorPartitions, states, ({ labels, state, count }) => [[...labels, state], count]),
  ];
}

/** A lag is NaN if that of any partition is unknown. */
function sumByTopic(mirror: string, partitions: readonly PartitionReport[]): TopicStats[] {
  const topics = new Map<string, TopicStats>();
  for (const { topic, lagRecords, lagSeconds, copiedBytes, state } of partitions) {
    const sum: TopicStats = topics.get(topic) ?? {
      labels: [mirror, topic],
      lagRecords: 0,
      lagSeconds: 0,
      copiedBytes: 0,
      states: new Map(),
    };
    topics.set(topic, sum);
    sum.lagRecords += lagRecords ?? Number.NaN;
    sum.lagSeconds = Math.max(sum.lagSeconds, lagSeconds ?? Number.NaN);
    sum.copiedBytes += copiedBytes;
    sum.states.set(state, (sum.states.get(state) ?? 0) + 1);
  }
  return [...topics.values()];
}
