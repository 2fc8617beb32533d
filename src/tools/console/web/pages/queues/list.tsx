import type { QueueList, QueueSummary } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Loaded, Message } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Badge, Link, NameLink } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { formatCount } from '../../model/format.ts';
import { matchesFilter } from '../../model/rows.ts';
import { visibleText } from '../../model/visible-text.ts';
import { CountLink, countColumns, hasOnlyLag } from './columns.tsx';
import { CreateQueue } from './settings.tsx';

const NAME_COLUMN: Column<QueueSummary> = fieldColumn(
  'id',
  'Queue',
  {},
  ({ id, isPaused, problems, unavailablePartitions }) => (
    <>
      <NameLink section="queues" name={id} /> {problems.length > 0 && <Badge tone="bad">Problem</Badge>}
      {isPaused && <Badge tone="warning">Paused</Badge>}
      {unavailablePartitions > 0 && <Badge tone="bad">Incomplete</Badge>}
    </>
  ),
);

const LAST_COLUMNS: readonly Column<QueueSummary>[] = [
  fieldColumn('dead', 'Dead', { width: '5.5rem', isNumber: true }, ({ id, dead }) => (
    <CountLink queue={id} state="dead" count={dead} />
  )),
  numberColumn('workers', 'Workers', { width: '6rem', from: 'tablet' }, formatCount),
];

export function QueuesPage() {
  const list = useResource<QueueList>('/api/queues');
  return (
    <Page title="Queues" actions={<CreateQueue />}>
      <Coverage of={['groups', 'topics']} />
      {list.data !== undefined && list.data.missing.length > 0 && (
        <Message tone="bad">
          <p>
            The list is incomplete: {visibleText(list.data.missing[0]!)}. <Link href="/">Show the cause</Link>
          </p>
        </Message>
      )}
      <Loaded resource={list}>{({ queues }) => <Queues queues={queues} />}</Loaded>
    </Page>
  );
}

function Queues({ queues }: { queues: readonly QueueSummary[] }) {
  const { filter = '' } = location.value.query;
  const shown = queues.filter(({ id }) => matchesFilter(id, filter));
  if (queues.length === 0) {
    return (
      <EmptyOrHidden of={['groups']} title="There are no queues yet" hiddenTitle="No queues are visible to you">
        <p class="quiet">A queue appears when you create it, or when its first worker starts.</p>
      </EmptyOrHidden>
    );
  }
  const columns = [NAME_COLUMN, ...countColumns(queues), ...LAST_COLUMNS];
  return (
    <>
      <FilterBar label="Filter by queue" noun="queue" shown={shown.length} />
      <Table<QueueSummary>
        label="Queues"
        rows={shown}
        columns={columns}
        rowKey={({ id }) => id}
        defaultSort="id"
        empty={
          <EmptyOrHidden of={['groups']} title="No queue matches" hiddenTitle="No queue that you can see matches" />
        }
      />
      {queues.some(hasOnlyLag) && <p class="quiet">Apache Kafka reports only how many jobs are unfinished.</p>}
    </>
  );
}
