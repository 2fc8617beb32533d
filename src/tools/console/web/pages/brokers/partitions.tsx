import { useState } from 'preact/hooks';
import type { BrokerDetails, BrokerReplica } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Empty } from '../../components/messages.tsx';
import { PARTITION_COLUMN, partitionKey, topicColumn } from '../../components/partition-columns.tsx';
import { actionColumn, type Column, numberColumn, Table } from '../../components/table.tsx';
import { Badge } from '../../components/text.tsx';
import { EmptyOrHidden } from '../../components/visibility.tsx';
import { formatBytes } from '../../model/format.ts';
import { matchesFilter } from '../../model/rows.ts';
import { ReassignDialog } from './reassign.tsx';

function columnsWith(onMove: (replica: BrokerReplica) => void): Column<BrokerReplica>[] {
  return [
    topicColumn(),
    PARTITION_COLUMN,
    {
      id: 'role',
      title: 'Role',
      width: '7rem',
      from: 'tablet',
      sortBy: ({ isLeader }) => (isLeader ? 0 : 1),
      render: ({ isLeader }) => (isLeader ? 'Leader' : <span class="quiet">Follower</span>),
    },
    {
      id: 'sync',
      title: 'State',
      width: '8rem',
      from: 'tablet',
      sortBy: ({ isInSync }) => (isInSync ? 1 : 0),
      render: ({ isInSync }) =>
        isInSync ? <Badge tone="good">In sync</Badge> : <Badge tone="warning">Not in sync</Badge>,
    },
    numberColumn('bytes', 'Size', { width: '6rem' }, formatBytes),
    actionColumn('Move', '3.5rem', onMove),
  ];
}

/** The replicas on a broker. */
export function BrokerPartitions({ broker: { id, partitionList } }: { broker: BrokerDetails }) {
  const [moved, setMoved] = useState<BrokerReplica>();
  const { filter = '', leads } = location.value.query;
  if (partitionList.length === 0)
    return (
      <EmptyOrHidden
        of={['topics']}
        title="The broker has no replicas"
        hiddenTitle="The broker has no replicas that you can see"
      />
    );
  const shown = partitionList.filter(
    ({ topic, isLeader }) => (leads !== '1' || isLeader) && (filter === '' || matchesFilter(topic, filter)),
  );
  // Internal topics come last, because their many partitions would fill the first screens.
  shown.sort((left, right) => Number(left.topic.startsWith('_')) - Number(right.topic.startsWith('_')));
  return (
    <>
      <FilterBar
        label="Filter by topic"
        check={{ label: 'Only leaders', parameter: 'leads' }}
        noun="partition"
        shown={shown.length}
        total={partitionList.length}
      />
      <Table
        label="Partitions"
        rows={shown}
        columns={columnsWith(setMoved)}
        rowKey={partitionKey}
        empty={<Empty title="No partition matches" />}
      />
      {moved !== undefined && (
        <ReassignDialog topic={moved.topic} partition={moved.partition} from={id} onClose={() => setMoved(undefined)} />
      )}
    </>
  );
}
