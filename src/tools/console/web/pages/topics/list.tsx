import { useState } from 'preact/hooks';
import type { TopicSummary } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Loaded } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Age, Badge, NameLink } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { formatByteRate, formatBytes, formatCount, formatRate } from '../../model/format.ts';
import { matchesFilter } from '../../model/rows.ts';
import { CreateTopicDialog } from './create.tsx';

const COLUMNS: readonly Column<TopicSummary>[] = [
  fieldColumn('name', 'Topic', {}, ({ name, partitions, unavailable }) => (
    <>
      {unavailable !== undefined && (
        <>
          <Badge tone="bad">{unavailable === partitions ? 'Offline' : `${unavailable} offline`}</Badge>{' '}
        </>
      )}
      <NameLink section="topics" name={name} />
    </>
  )),
  numberColumn('partitions', 'Partitions', { width: '7rem', from: 'tablet' }, formatCount),
  {
    id: 'replicas',
    title: 'Replicas',
    width: '8rem',
    from: 'desktop',
    sortBy: ({ underReplicated }) => -underReplicated,
    render: ({ replicationFactor, underReplicated }) =>
      underReplicated === 0 ? replicationFactor : <Badge tone="warning">{underReplicated} behind</Badge>,
  },
  // With compaction or transactions there are fewer records than offsets, and brokers do not know how many.
  numberColumn('records', 'Offsets', { width: '8.5rem', from: 'tablet' }, formatCount),
  numberColumn('bytes', 'Size', { width: '6rem' }, formatBytes),
  fieldColumn(
    'recordsPerSecond',
    'Written',
    { id: 'rate', width: '7rem', isNumber: true },
    ({ recordsPerSecond, bytesPerSecond }) => (
      <span title={formatByteRate(bytesPerSecond)}>{formatRate(recordsPerSecond)}</span>
    ),
  ),
  fieldColumn(
    'lastRecordAt',
    'Last record',
    { id: 'last', width: '8rem', isNumber: true, from: 'desktop' },
    ({ lastRecordAt }) => <Age time={lastRecordAt} />,
  ),
  numberColumn('groups', 'Groups', { width: '6rem', from: 'desktop' }, formatCount),
];

export function TopicsPage() {
  const topics = useResource<TopicSummary[]>('/api/topics');
  const [isCreating, setCreating] = useState(false);
  const create = allowsChanges() && (
    <Button kind="primary" onClick={() => setCreating(true)}>
      Create topic
    </Button>
  );
  return (
    <Page title="Topics" actions={create}>
      <Coverage of={['topics', 'groups']} />
      <Loaded resource={topics}>{(rows) => <TopicList topics={rows} />}</Loaded>
      {isCreating && <CreateTopicDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}

function TopicList({ topics }: { topics: readonly TopicSummary[] }) {
  const { filter = '', internal } = location.value.query;
  const hasInternal = internal === '1';
  const shown = topics.filter(
    ({ name, isInternal }) => (hasInternal || !isInternal) && (filter === '' || matchesFilter(name, filter)),
  );
  return (
    <>
      <FilterBar
        label="Filter by name"
        check={{ label: 'Internal topics', parameter: 'internal' }}
        noun="topic"
        shown={shown.length}
        total={topics.length}
      />
      {shown.length > 0 ? (
        <Table label="Topics" rows={shown} columns={COLUMNS} rowKey={({ name }) => name} defaultSort="name" />
      ) : filter === '' ? (
        <EmptyOrHidden of={['topics']} title="There are no topics yet" hiddenTitle="No topics are visible to you">
          <p class="quiet">Create a topic to send and receive records.</p>
        </EmptyOrHidden>
      ) : (
        <EmptyOrHidden of={['topics']} title="No topic matches" hiddenTitle="No topic that you can see matches" />
      )}
    </>
  );
}
