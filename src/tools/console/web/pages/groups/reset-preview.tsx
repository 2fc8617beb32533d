import type { OffsetReset } from '../../../api/api-types.ts';
import { PreviewTable, partitionKey } from '../../components/partition-columns.tsx';
import type { Column } from '../../components/table.tsx';
import { Name } from '../../components/text.tsx';
import { formatCount, plural } from '../../model/format.ts';
import { formatOffset } from './partitions.tsx';

/** How many records further the group continues; null if it had no offset. */
function distance({ from, to }: OffsetReset): number | null {
  return from === null ? null : Number(BigInt(to) - BigInt(from));
}

function effect(records: number | null): string {
  if (records === null) return 'New offset';
  if (records === 0) return 'No change';
  return records < 0 ? `${formatCount(-records)} again` : `${formatCount(records)} skipped`;
}

/** What the reset means for the consumers. */
function summary(offsets: readonly OffsetReset[]): string {
  const distances = offsets.map((each) => distance(each) ?? 0);
  const again = distances.reduce((sum, each) => sum + Math.max(0, -each), 0);
  const skipped = distances.reduce((sum, each) => sum + Math.max(0, each), 0);
  const effects = [
    again > 0 && `read ${plural(again, 'record')} again`,
    skipped > 0 && `skip ${plural(skipped, 'record')}`,
  ].filter((each) => each !== false);
  if (effects.length > 0) return `The consumers will ${effects.join(' and ')}.`;
  return offsets.some(({ from }) => from === null) ? 'The group gets its first offsets.' : 'No offset changes.';
}

const COLUMNS: readonly Column<OffsetReset>[] = [
  { id: 'reset-topic', title: 'Topic', render: ({ topic }) => <Name>{topic}</Name> },
  { id: 'reset-partition', title: 'Partition', width: '5rem', isNumber: true, render: ({ partition }) => partition },
  {
    id: 'reset-from',
    title: 'Now',
    width: '8rem',
    isNumber: true,
    from: 'tablet',
    render: ({ from }) => formatOffset(from),
  },
  {
    id: 'reset-to',
    title: 'After',
    width: '8rem',
    isNumber: true,
    from: 'tablet',
    render: ({ to }) => formatOffset(to),
  },
  { id: 'reset-effect', title: 'Records', width: '8rem', isNumber: true, render: (row) => effect(distance(row)) },
];

export function ResetPreview({ offsets }: { offsets: readonly OffsetReset[] }) {
  return (
    <>
      <p role="status">{summary(offsets)}</p>
      <PreviewTable label="Offsets before and after" rows={offsets} columns={COLUMNS} rowKey={partitionKey} />
    </>
  );
}
