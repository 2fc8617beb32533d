import { useState } from 'preact/hooks';
import type { TopicPartition, TransactionDetails } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Feature, hasFeature } from '../../components/feature.tsx';
import { Empty, Loaded, Message } from '../../components/messages.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { PARTITION_COLUMN, partitionKey, topicColumn } from '../../components/partition-columns.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Age, Link } from '../../components/text.tsx';
import { Coverage, EmptyOrHidden } from '../../components/visibility.tsx';
import { formatExactDuration } from '../../model/format.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { isOpen, TransactionState } from './state.tsx';

export function TransactionPage({ params: { id = '' } }: { params: Query }) {
  if (hasFeature('transactions')) return <Transaction id={id} />;
  return (
    <Page title={id}>
      <Feature name="transactions">{null}</Feature>
    </Page>
  );
}

function Transaction({ id }: { id: string }) {
  const transaction = useResource<TransactionDetails>(buildUrl(['api', 'transactions', id]));
  const [isAborting, setAborting] = useState(false);
  const canAbort = allowsChanges() && transaction.data !== undefined && isOpen(transaction.data.state);
  return (
    <Page
      title={id}
      parent={{ title: 'Transactions', href: '/transactions' }}
      actions={
        canAbort && (
          <Button kind="danger" onClick={() => setAborting(true)}>
            Abort transaction
          </Button>
        )
      }
    >
      <Loaded resource={transaction}>{(details) => <Details transaction={details} />}</Loaded>
      {isAborting && <AbortDialog id={id} onClose={() => setAborting(false)} />}
    </Page>
  );
}

const COLUMNS: readonly Column<TopicPartition>[] = [topicColumn(), PARTITION_COLUMN];

/** The coordinator aborts a transaction when it times out, so one that is still open after that is hanging. */
function isHanging({ state, startedAt, timeoutMs }: TransactionDetails): boolean {
  return isOpen(state) && startedAt !== null && Date.now() - startedAt > timeoutMs;
}

function Details({ transaction }: { transaction: TransactionDetails }) {
  const { state, startedAt, timeoutMs, producerId, producerEpoch, coordinator, partitions } = transaction;
  return (
    <>
      {isHanging(transaction) && (
        <Message tone="warning">
          <p>
            This transaction has been open for longer than its timeout. Consumers with read_committed are blocked until
            it completes.
          </p>
        </Message>
      )}
      <Facts
        facts={[
          ['State', <TransactionState state={state} />],
          ['Started', <Age time={startedAt} />],
          ['Timeout', formatExactDuration(timeoutMs)],
          ['Producer', `${producerId}, epoch ${producerEpoch}`],
          ['Coordinator', <Link href={buildUrl(['brokers', String(coordinator)])}>Broker {coordinator}</Link>],
        ]}
      />
      <Section title="Partitions">
        {isOpen(state) && <Coverage of={['topics']} />}
        <Table
          label="Partitions"
          rows={partitions}
          columns={COLUMNS}
          rowKey={partitionKey}
          defaultSort="topic"
          empty={
            isOpen(state) ? (
              <EmptyOrHidden
                of={['topics']}
                title="No partitions are left to complete"
                hiddenTitle="The transaction writes to no topic that you can see"
              />
            ) : (
              <Empty title="No transaction is open" />
            )
          }
        />
      </Section>
    </>
  );
}

function AbortDialog({ id, onClose }: { id: string; onClose: () => void }) {
  return (
    <ChangeDialog
      title={`Abort the transaction of ${id}`}
      action="Abort transaction"
      command={commands.value.abortTransaction(id)}
      isDangerous
      change={{ method: 'POST', url: buildUrl(['api', 'transactions', id, 'abort']) }}
      done={`Aborted the transaction of ${id}.`}
      onClose={onClose}
    />
  );
}
