/** What the leaders of mirrored partitions report to the log, `sluice doctor` and the console. */
import type { StopReason } from '../../config/mirrors.ts';
import type { Failure, ProblemKind } from '../../system/problem.ts';

const COPY_AGAIN = 'save what you need of the local topic and delete it: the mirror then copies it again.';

export const WAITING: ProblemKind = {
  check: 'mirror-source',
  severity: 'warning',
  summary: 'A mirror cannot copy records at the moment',
  remedy: 'Check the source, the network and the login. If the source is lost, run sluice mirrors failover.',
};

export const STOPPED: ProblemKind = {
  check: 'mirror-stopped',
  severity: 'error',
  summary: 'A mirror has stopped copying partitions',
  remedy: `To keep the copied records, run sluice mirrors failover. To follow the source, ${COPY_AGAIN}`,
};

export const GAPS: ProblemKind = {
  check: 'mirror-gaps',
  severity: 'warning',
  summary: 'The source of a mirror has deleted records before they were copied',
  remedy: `Raise retention.ms or delete.retention.ms at the source. For a copy that equals the source, ${COPY_AGAIN}`,
};

export const LAGGING: ProblemKind = {
  check: 'mirror-lag',
  severity: 'warning',
  summary: 'A mirror is far behind its source',
  remedy: "Check the mirror's throttle, the quotas at the source, the network and the local replicas.",
};

export const STOPS: Readonly<Record<StopReason, Failure>> = {
  diverged: { message: 'the source has lost or replaced records that were copied' },
  'markers-lost': { message: 'the source has deleted the end of a transaction before it was copied' },
  unverified: {
    message:
      'the source may have been truncated: the last copied records are gone on one side, and its leader epochs do not tell',
    remedy: `If the source had no unclean election and lost no data, run sluice mirrors resume. Otherwise, ${COPY_AGAIN}`,
  },
};
