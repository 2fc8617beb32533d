import type { GroupSummary } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Loaded } from '../../components/messages.tsx';
import { IncompleteList } from '../../components/outage.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { NameLink } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { formatCount } from '../../model/format.ts';
import { matchesFilter } from '../../model/rows.ts';
import { LAG_COLUMN, LAG_TIME_COLUMN, STATE_COLUMN, TOPICS_COLUMN } from './columns.tsx';

const COLUMNS: readonly Column<GroupSummary>[] = [
  fieldColumn('id', 'Group', {}, ({ id }) => <NameLink section="groups" name={id} />),
  STATE_COLUMN,
  numberColumn('members', 'Members', { width: '6.5rem', from: 'tablet' }, formatCount),
  TOPICS_COLUMN,
  LAG_COLUMN,
  LAG_TIME_COLUMN,
];

export function GroupsPage() {
  const groups = useResource<GroupSummary[]>('/api/groups');
  return (
    <Page title="Groups">
      <Coverage of={['groups', 'topics']} />
      <IncompleteList of="groups" />
      <Loaded resource={groups}>{(rows) => <GroupList groups={rows} />}</Loaded>
    </Page>
  );
}

function GroupList({ groups }: { groups: readonly GroupSummary[] }) {
  const { filter = '', behind } = location.value.query;
  const isBehind = behind === '1';
  const shown = groups.filter(
    ({ id, topics, lag }) =>
      (!isBehind || (lag ?? 0) > 0) &&
      (matchesFilter(id, filter) || topics.some((topic) => matchesFilter(topic, filter))),
  );
  if (groups.length === 0) {
    return (
      <EmptyOrHidden of={['groups']} title="There are no groups yet" hiddenTitle="No groups are visible to you">
        <p class="quiet">A group appears when its first consumer connects.</p>
      </EmptyOrHidden>
    );
  }
  return (
    <>
      <FilterBar
        label="Filter by group or topic"
        check={{ label: 'Only with lag', parameter: 'behind' }}
        noun="group"
        shown={shown.length}
        total={groups.length}
      />
      <Table
        label="Groups"
        rows={shown}
        columns={COLUMNS}
        rowKey={({ id }) => id}
        defaultSort="id"
        empty={
          <EmptyOrHidden of={['groups']} title="No group matches" hiddenTitle="No group that you can see matches" />
        }
      />
    </>
  );
}
