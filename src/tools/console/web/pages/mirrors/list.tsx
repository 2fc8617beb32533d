import type { MirrorSummary } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { Empty, Loaded } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Name, NameLink } from '../../components/text.tsx';
import { formatCount } from '../../model/format.ts';
import { PROGRESS_COLUMNS } from './columns.tsx';

const COLUMNS: readonly Column<MirrorSummary>[] = [
  fieldColumn('name', 'Mirror', {}, ({ name }) => <NameLink section="mirrors" name={name} />),
  fieldColumn('from', 'Source', { from: 'desktop' }, ({ from }) => <Name>{from}</Name>),
  numberColumn('topicCount', 'Topics', { width: '6rem', from: 'tablet' }, formatCount),
  ...PROGRESS_COLUMNS,
];

export function MirrorsPage() {
  const mirrors = useResource<MirrorSummary[]>('/api/mirrors');
  return (
    <Page title="Mirrors">
      <Loaded resource={mirrors}>
        {(rows) =>
          rows.length === 0 ? (
            <Empty title="There are no mirrors">
              <p class="quiet">
                <code>sluice mirrors create</code> copies the topics of another cluster to Sluice, with the same
                offsets.
              </p>
            </Empty>
          ) : (
            <Table label="Mirrors" rows={rows} columns={COLUMNS} rowKey={({ name }) => name} defaultSort="name" />
          )
        }
      </Loaded>
    </Page>
  );
}
