import type { TransactionSummary } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { Feature } from '../../components/feature.tsx';
import { FilterBar } from '../../components/filter-bar.tsx';
import { Loaded } from '../../components/messages.tsx';
import { IncompleteList } from '../../components/outage.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Age, Link, NameLink } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { matchesFilter } from '../../model/rows.ts';
import { buildUrl } from '../../model/url.ts';
import { TOPICS_COLUMN } from '../groups/columns.tsx';
import { HangingTransactions } from './hanging.tsx';
import { isOpen, TransactionState } from './state.tsx';

const COLUMNS: readonly Column<TransactionSummary>[] = [
  fieldColumn('transactionalId', 'Transactional id', { id: 'id' }, ({ transactionalId }) => (
    <NameLink section="transactions" name={transactionalId} />
  )),
  fieldColumn('state', 'State', { width: '10rem' }, ({ state }) => <TransactionState state={state} />),
  fieldColumn(
    'startedAt',
    'Started',
    { id: 'started', width: '8rem', isNumber: true, from: 'tablet' },
    ({ startedAt }) => <Age time={startedAt} />,
  ),
  { ...TOPICS_COLUMN, from: 'tablet' },
  numberColumn('producerId', 'Producer id', { id: 'producer', width: '8rem', from: 'desktop' }, String),
  fieldColumn('coordinator', 'Coordinator', { width: '8rem', isNumber: true, from: 'desktop' }, ({ coordinator }) => (
    <Link href={buildUrl(['brokers', String(coordinator)])}>{coordinator}</Link>
  )),
];

export function TransactionsPage() {
  return (
    <Page title="Transactions">
      <Feature name="transactions">
        <Coverage of={['transactions', 'topics']} />
        <IncompleteList of="transactions" />
        <Transactions />
      </Feature>
    </Page>
  );
}

function Transactions() {
  const transactions = useResource<TransactionSummary[]>('/api/transactions');
  return (
    <>
      <HangingTransactions />
      <Loaded resource={transactions}>{(rows) => <TransactionList transactions={rows} />}</Loaded>
    </>
  );
}

function TransactionList({ transactions }: { transactions: readonly TransactionSummary[] }) {
  const { filter = '', open } = location.value.query;
  if (transactions.length === 0) {
    return (
      <EmptyOrHidden
        of={['transactions']}
        title="There are no transactions yet"
        hiddenTitle="No transactions are visible to you"
      >
        <p class="quiet">A producer with a transactional id appears here when it connects.</p>
      </EmptyOrHidden>
    );
  }
  const shown = transactions.filter(
    ({ transactionalId, state }) =>
      (open !== '1' || isOpen(state)) && (filter === '' || matchesFilter(transactionalId, filter)),
  );
  return (
    <>
      <FilterBar
        label="Filter by id"
        check={{ label: 'Only open', parameter: 'open' }}
        noun="transactional id"
        shown={shown.length}
        total={transactions.length}
      />
      <Table
        label="Transactions"
        rows={shown}
        columns={COLUMNS}
        rowKey={({ transactionalId }) => transactionalId}
        defaultSort="id"
        empty={
          <EmptyOrHidden
            of={['transactions']}
            title="No transaction matches"
            hiddenTitle="No transaction that you can see matches"
          />
        }
      />
    </>
  );
}
