/** Reports missing segment files. As in Kafka, consumers get no error for them. */
import { partitionName } from '../../common/base/units.ts';
import type { Feature } from '../broker/features/feature.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { Log } from '../storage/logs.ts';
import type { Problem, ProblemKind } from '../system/problem.ts';

const GAP: ProblemKind = {
  check: 'log-gap',
  severity: 'warning',
  summary: 'Readers have skipped records, because a segment is missing',
  remedy:
    'Stop the broker, restore the file from a copy, and start it again. Then rewind the consumer groups. See docs/runbooks/recovery.md, "Corrupt or missing log segments".',
};
const END: ProblemKind = {
  check: 'log-end-lost',
  severity: 'warning',
  summary: 'A log has lost its newest records while the broker was stopped',
  remedy:
    'New records continue after the lost offsets. To recover the lost records, restore a backup under a different topic name. This finding clears on restart.',
};

export function watchLostRecords(logs: () => Iterable<Log>, image: () => MetadataImage): Feature {
  let problems: Problem[] = [];
  const look = (): void => {
    problems = [...logs()].flatMap((log) => problemsOf(log, image()));
  };
  // A lazily opened log reveals its loss only when it is opened.
  const onPartitionChanged: Feature['onPartitionChanged'] = ({ log }) => {
    const found = problemsOf(log, image());
    if (found.length > 0) problems = [...problems.filter(({ subject }) => subject !== found[0]!.subject), ...found];
  };
  return { start: look, onPartitionChanged, inspect: async () => look(), problems: () => problems };
}

function problemsOf({ topic, partition, reader }: Log, { topics }: MetadataImage): Problem[] {
  // With other replicas, a lost tail is either replicated back, or they keep a copy of it and report that.
  const isSole = () => topics.byName.get(topic)?.partitions[partition]?.replicas.length === 1;
  return reader.lostRecords
    .filter(({ wereLast }) => !wereLast || isSole())
    .map(({ endOffset, wereLast }) => ({
      kind: wereLast ? END : GAP,
      subject: partitionName(topic, partition),
      failure: { message: `records before offset ${endOffset} are missing` },
    }));
}
