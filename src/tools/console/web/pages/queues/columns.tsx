import type { JobCounts } from '../../../api/api-types.ts';
import type { Column } from '../../components/table.tsx';
import { formatCount, formatDuration } from '../../model/format.ts';

export function formatOldest({ oldestTimestamp }: JobCounts): string {
  return formatDuration(oldestTimestamp === null ? null : Math.max(0, Date.now() - oldestTimestamp) / 1000);
}

/** Apache Kafka does not tell the states of jobs apart. */
export function hasOnlyLag({ waiting, unfinished }: JobCounts): boolean {
  return waiting === null && unfinished !== null;
}

function countColumn(id: keyof JobCounts, title: string, from?: 'tablet' | 'desktop'): Column<JobCounts> {
  const render = (row: JobCounts): string => formatCount(row[id]);
  return { id, title, width: '7rem', isNumber: true, from, sortBy: (row) => row[id], render };
}

export function countColumns(rows: readonly JobCounts[]): Column<JobCounts>[] {
  const isKafka = rows.some(hasOnlyLag);
  return [
    ...(isKafka ? [countColumn('unfinished', 'Unfinished')] : []),
    countColumn('waiting', 'Waiting', isKafka ? 'desktop' : undefined),
    countColumn('inProgress', 'In progress', 'tablet'),
    countColumn('retrying', 'Retrying', 'desktop'),
    countColumn('delayed', 'Delayed', 'desktop'),
    {
      id: 'oldest',
      title: 'Oldest',
      width: '7rem',
      isNumber: true,
      from: 'tablet',
      sortBy: ({ oldestTimestamp }) => (oldestTimestamp === null ? null : -oldestTimestamp),
      render: formatOldest,
    },
  ];
}
