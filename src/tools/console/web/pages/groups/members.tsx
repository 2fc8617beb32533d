import type { GroupDetails, GroupMember, TopicPartition } from '../../../api/api-types.ts';
import { Empty } from '../../components/messages.tsx';
import { type Column, fieldColumn, MAX_RENDERED_ROWS, Table } from '../../components/table.tsx';
import { Name, NameLink } from '../../components/text.tsx';
import { useSeesAll } from '../../components/visibility.tsx';
import { formatCount } from '../../model/format.ts';
import { byTopic, formatNumbers } from '../../model/partitions.ts';

const MAX_TOPICS = 10;

/** The partitions of a member, by topic. */
function Assignment({ partitions }: { partitions: readonly TopicPartition[] }) {
  const seesAll = useSeesAll('topics');
  if (partitions.length === 0) return <span class="quiet">{seesAll ? 'None' : 'None that you can see'}</span>;
  const topics = byTopic(partitions);
  return (
    <>
      {topics.slice(0, MAX_TOPICS).map(({ topic, partitions: numbers }) => (
        <div key={topic}>
          <NameLink section="topics" name={topic} /> <span class="quiet">{formatNumbers(numbers)}</span>
        </div>
      ))}
      {topics.length > MAX_TOPICS && <div class="quiet">and {topics.length - MAX_TOPICS} more topics</div>}
    </>
  );
}

/** The member id is partly random, so the instance id or client id is shown first. */
function Member({ member: { id, clientId, instanceId } }: { member: GroupMember }) {
  return (
    <>
      <Name>{instanceId ?? clientId}</Name>
      <div class="quiet small">
        <Name>{id}</Name>
      </div>
    </>
  );
}

function columnsOf({ memberList, partitionList }: GroupDetails): Column<GroupMember>[] {
  const lags = new Map<string | null, number>();
  for (const { member, lag } of partitionList) lags.set(member, (lags.get(member) ?? 0) + (lag ?? 0));
  const unknown = new Set(partitionList.filter(({ unavailable }) => unavailable).map(({ member }) => member));
  const wraps = memberList.length < MAX_RENDERED_ROWS;
  return [
    {
      id: 'member',
      title: 'Member',
      wraps,
      sortBy: ({ clientId, instanceId }) => instanceId ?? clientId,
      render: (member) => (wraps ? <Member member={member} /> : <Name>{member.instanceId ?? member.clientId}</Name>),
    },
    fieldColumn('host', 'Host', { width: '10rem', from: 'tablet' }, ({ host }) => (
      <Name>{host.replace(/^\//, '')}</Name>
    )),
    {
      id: 'assignment',
      title: 'Partitions',
      wraps,
      sortBy: ({ partitions }) => partitions.length,
      render: ({ partitions }) => (wraps ? <Assignment partitions={partitions} /> : formatCount(partitions.length)),
    },
    {
      id: 'lag',
      title: 'Lag',
      width: '6.5rem',
      isNumber: true,
      sortBy: ({ id }) => (unknown.has(id) ? -1 : (lags.get(id) ?? 0)),
      render: ({ id }) => formatCount(unknown.has(id) ? null : (lags.get(id) ?? 0)),
    },
  ];
}

/** Workers share partitions, so the unfinished jobs of a partition belong to none of them. */
function Workers({ group }: { group: GroupDetails }) {
  if (group.memberList.length === 0) {
    return (
      <Empty title="The queue has no workers">
        <p class="quiet">Its jobs wait until a worker starts, or until the topic's retention deletes them.</p>
      </Empty>
    );
  }
  const columns = columnsOf(group)
    .filter(({ id }) => id !== 'lag')
    .map((column) => (column.id === 'member' ? { ...column, title: 'Worker' } : column));
  return (
    <Table label="Workers" rows={group.memberList} columns={columns} rowKey={({ id }) => id} defaultSort="member" />
  );
}

export function Members({ group }: { group: GroupDetails }) {
  if (group.type === 'share') return <Workers group={group} />;
  if (group.memberList.length === 0) {
    return (
      <Empty title="The group has no members">
        <p class="quiet">
          Its committed offsets are retained until they expire, so consumers resume where they left off.
        </p>
      </Empty>
    );
  }
  return (
    <Table
      label="Members"
      rows={group.memberList}
      columns={columnsOf(group).filter(({ id }) => group.otherProtocol === null || id === 'member' || id === 'host')}
      rowKey={({ id }) => id}
      defaultSort="member"
    />
  );
}
