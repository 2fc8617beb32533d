/**
 * The problems that leaders of mirrored partitions report to the log, `sluice doctor` and the console. Suggested
 * commands affect only the topic with the problem, and non-destructive commands come first.
 */
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import type { StopReason } from '../../config/mirrors.ts';
import type { Command, ProblemKind } from '../../system/problem.ts';

export const WAITING: ProblemKind = {
  check: 'mirror-source',
  severity: 'warning',
  summary: 'A mirror cannot currently fetch records from its source',
  remedy:
    'Check the source cluster, the network and the credentials. The brokers keep retrying. A failover cannot be undone, so fail over only if the source is lost.',
};

export const STOPPED: ProblemKind = {
  check: 'mirror-stopped',
  severity: 'error',
  summary: 'A mirror has stopped copying some partitions',
  remedy: 'Fix the cause. The brokers keep retrying.',
};

export const GAPS: ProblemKind = {
  check: 'mirror-gaps',
  severity: 'warning',
  summary: "A mirror's source deleted records before they were mirrored",
  remedy:
    'To avoid further gaps, increase retention on the source. This warning clears once the records before the gap are deleted on this cluster. To clear it now, back up those records and delete them.',
};

export const LAGGING: ProblemKind = {
  check: 'mirror-lag',
  severity: 'warning',
  summary: 'A mirror is lagging far behind its source',
  remedy: "Check the mirror's throttle, the quotas on the source, the network and the local replicas.",
};

export const STOPS: Readonly<Record<StopReason, string>> = {
  diverged: 'the source has lost or replaced records that were already mirrored',
  'markers-lost': "the source deleted a transaction's commit or abort marker before it was mirrored",
  unverified:
    "the source may have been truncated: the last mirrored records no longer exist on one of the clusters, and the source's leader epochs are inconclusive",
};

export interface Advice {
  /** Defaults to the remedy of the `ProblemKind`. */
  readonly remedy?: string | undefined;
  readonly commands: readonly Command[];
}

/** What happened to the topic on the source, or why the mirrored topic differs from it. */
export type Cause = StopReason | 'deleted' | 'recreated' | 'tombstones';

const NOT_TRUNCATED = 'If the source had no unclean leader election and lost no data, resume the mirror.';
const KEEP = 'Failing over this topic keeps the mirrored records and permanently stops mirroring it.';
const MIRROR_AGAIN =
  'To match the source again, back up the mirrored topic and delete it from this cluster. The mirror then copies it again.';

export function adviceFor(cause: Cause, mirror: string, topic: string): Advice {
  const resume = resuming(mirror).commands;
  // `_schemas` cannot be failed over on its own, and is protected against deletion.
  if (topic === SCHEMAS_TOPIC) {
    const remedy = `The mirrored schemas are kept, and are cut over with the last topic. ${NOT_TRUNCATED}`;
    return { remedy, commands: resume };
  }
  const failover = { words: ['mirrors', 'failover', '--topic', topic], name: mirror };
  const remove = { words: ['topics', 'delete'], name: topic };
  switch (cause) {
    case 'deleted':
      return {
        remedy: `The mirrored topic may be the only remaining copy. Back it up if you need it. ${KEEP} If nobody needs the topic, delete it from this cluster.`,
        commands: [backUp(topic), failover, remove],
      };
    case 'recreated':
    case 'markers-lost':
      return { remedy: MIRROR_AGAIN, commands: [backUp(topic), remove] };
    case 'tombstones':
      return {
        remedy: `Deleted keys may remain in the mirrored topic. To prevent this, increase delete.retention.ms on the source. ${MIRROR_AGAIN}`,
        commands: [backUp(topic), remove],
      };
    case 'diverged':
      return {
        remedy: `If the source has recovered its records, resume the mirror. ${MIRROR_AGAIN} ${KEEP}`,
        commands: [...resume, backUp(topic), failover, remove],
      };
    case 'unverified':
      return { remedy: `${NOT_TRUNCATED} ${MIRROR_AGAIN}`, commands: [...resume, backUp(topic), remove] };
  }
}

export function gapAdvice({ topic, partition }: TopicPartition, end: Offset): Advice {
  const words = ['topics', 'delete-records', '--partition', `${partition}`, '--before', `${end}`];
  return { commands: [backUp(topic), { words, name: topic }] };
}

export function resuming(mirror: string): Advice {
  return { remedy: 'The mirror is paused.', commands: [{ words: ['mirrors', 'resume'], name: mirror }] };
}

export function describing(mirror: string, remedy?: string): Advice {
  return { remedy, commands: [{ words: ['mirrors', 'describe'], name: mirror }] };
}

function backUp(topic: string): Command {
  return { words: ['backup', 'create', '--topic', topic], name: `saved-${topic}` };
}
