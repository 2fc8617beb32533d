import { useState } from 'preact/hooks';
import type { BrokerDetails, BrokerReplica } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { Check, SearchInput } from '../../components/controls.tsx';
import { Empty } from '../../components/messages.tsx';
import { Toolbar } from '../../components/page.tsx';
import { PARTITION_COLUMN, topicColumn } from '../../components/partition-columns.tsx';
import { type Column, numberColumn, Table } from '../../components/table.tsx';
import { Badge } from '../../components/text.tsx';
import { formatBytes, formatCount, plural } from '../../model/format.ts';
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
    {
      id: 'move',
      isForChanges: true,
      title: '',
      width: '3.5rem',
      render: (replica) => (
        <button type="button" class="text-button" onClick={() => onMove(replica)}>
          Move
        </button>
      ),
    },
  ];
}

/** The replicas on a broker. */
export function BrokerPartitions({ broker: { id, partitionList } }: { broker: BrokerDetails }) {
  const [moved, setMoved] = useState<BrokerReplica>();
  const { filter = '', leads } = location.value.query;
  if (partitionList.length === 0) return <Empty title="The broker has no replicas" />;
  const shown = partitionList.filter(
    ({ topic, isLeader }) => (leads !== '1' || isLeader) && (filter === '' || matchesFilter(topic, filter)),
  );
  // Internal topics come last, because their many partitions would fill the first screens.
  shown.sort((left, right) => Number(left.topic.startsWith('_')) - Number(right.topic.startsWith('_')));
  return (
    <>
      <Toolbar>
        <SearchInput label="Filter by topic" value={filter} onInput={(value) => setQuery({ filter: value })} />
        <Check
          label="Only leaders"
          isChecked={leads === '1'}
          onChange={(isChecked) => setQuery({ leads: isChecked ? '1' : undefined })}
        />
        <span class="end quiet" role="status">
          {shown.length === partitionList.length
            ? plural(shown.length, 'partition')
            : `${formatCount(shown.length)} of ${plural(partitionList.length, 'partition')}`}
        </span>
      </Toolbar>
      {shown.length === 0 ? (
        <Empty title="No partition matches" />
      ) : (
        <Table
          label="Partitions"
          rows={shown}
          columns={columnsWith(setMoved)}
          rowKey={({ topic, partition }) => `${partition} ${topic}`}
        />
      )}
      {moved !== undefined && (
        <ReassignDialog topic={moved.topic} partition={moved.partition} from={id} onClose={() => setMoved(undefined)} />
      )}
    </>
  );
}
