import type { GroupDetails, GroupPartition } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Empty } from '../../components/messages.tsx';
import { PARTITION_COLUMN, partitionKey, topicColumn } from '../../components/partition-columns.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Badge, Link, Name } from '../../components/text.tsx';
import { EmptyOrHidden } from '../../components/visibility.tsx';
import { formatCount, UNKNOWN } from '../../model/format.ts';
import { matchesFilter } from '../../model/rows.ts';
import { buildUrl } from '../../model/url.ts';
import { LAG_COLUMN, LAG_TIME_COLUMN } from './columns.tsx';

/** Shorter lists do not need a filter. */
const MIN_ROWS_FOR_FILTER = 10;

/** Adds thousands separators, so that offsets are easy to compare. */
export function formatOffset(offset: string | null): string {
  return offset === null ? UNKNOWN : BigInt(offset).toLocaleString('en');
}

/** The link shows the records that the group reads next. */
function recordsUrl({ topic, partition, committed }: GroupPartition): string {
  const from = committed === null ? 'oldest' : `offset:${committed}`;
  return buildUrl(['topics', topic, 'records'], { partition: String(partition), from });
}

const COLUMNS: readonly Column<GroupPartition>[] = [
  topicColumn(),
  { ...PARTITION_COLUMN, render: (row) => <Link href={recordsUrl(row)}>{row.partition}</Link> },
  {
    id: 'committed',
    title: 'Committed offset',
    width: '10rem',
    isNumber: true,
    from: 'tablet',
    render: ({ committed }) => formatOffset(committed),
  },
  {
    id: 'end',
    title: 'End offset',
    width: '9rem',
    isNumber: true,
    from: 'desktop',
    render: ({ endOffset }) => formatOffset(endOffset),
  },
  {
    ...LAG_COLUMN,
    render: ({ lag, unavailable }) =>
      unavailable === undefined ? (
        formatCount(lag)
      ) : (
        <span title={unavailable}>
          <Badge tone="bad">Offline</Badge>
        </span>
      ),
  },
  LAG_TIME_COLUMN,
];

/** The titles that differ for a queue, by column. */
const QUEUE_TITLES: Readonly<Record<string, string>> = {
  committed: 'Start offset',
  lag: 'Unfinished',
  time: 'Oldest job',
};
const QUEUE_COLUMNS = COLUMNS.map((column) => ({ ...column, title: QUEUE_TITLES[column.id] ?? column.title }));

/** Shows the group's offsets and the assigned member for each partition. */
export function GroupPartitions({ group: { type, memberList, partitionList } }: { group: GroupDetails }) {
  const { filter = '' } = location.value.query;
  const isQueue = type === 'share';
  if (partitionList.length === 0) {
    return (
      <EmptyOrHidden
        of={['topics']}
        hiddenTitle="The group reads no topic that you can see"
        title={
          isQueue
            ? 'No worker has read from this queue yet'
            : 'The group has no committed offsets or assigned partitions'
        }
      />
    );
  }
  const clients = new Map(memberList.map(({ id, clientId, instanceId }) => [id, instanceId ?? clientId]));
  const shown = partitionList.filter(({ topic }) => filter === '' || matchesFilter(topic, filter));
  const member: Column<GroupPartition> = {
    id: 'member',
    title: 'Member',
    width: '14rem',
    from: 'desktop',
    sortBy: (row) => clients.get(row.member ?? '') ?? null,
    render: (row) => (row.member === null ? UNKNOWN : <Name>{clients.get(row.member) ?? row.member}</Name>),
  };
  return (
    <>
      {partitionList.length >= MIN_ROWS_FOR_FILTER && (
        <FilterBar label="Filter by topic" noun="partition" shown={shown.length} />
      )}
      <Table
        label="Partitions"
        rows={shown}
        columns={isQueue ? QUEUE_COLUMNS : memberList.length === 0 ? COLUMNS : [...COLUMNS, member]}
        rowKey={partitionKey}
        defaultSort="-lag"
        empty={<Empty title="No topic matches" />}
      />
    </>
  );
}
