import { useState } from 'preact/hooks';
import type { HangingTransaction } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { CheckAge } from '../../components/data-age.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Message } from '../../components/messages.tsx';
import { Section } from '../../components/page.tsx';
import { PARTITION_COLUMN, topicColumn } from '../../components/partition-columns.tsx';
import { actionColumn, type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Age } from '../../components/text.tsx';
import { visibleLine, visibleText } from '../../model/visible-text.ts';

/** Refresh slowly, because the search queries every partition leader. */
const REFRESH_MS = 60_000;

/** Renders nothing in the normal case that there are no hanging transactions. */
export function HangingTransactions() {
  const { data = [], error, readAt } = useResource<HangingTransaction[]>('/api/hanging-transactions', REFRESH_MS);
  const [selected, setSelected] = useState<HangingTransaction>();
  if (error !== undefined) {
    return (
      <Message tone="quiet">
        <p>The console cannot look for hanging transactions. {visibleText(error.message)}</p>
      </Message>
    );
  }
  return (
    <>
      {data.length > 0 && (
        <Section title="Hanging transactions" aside={<CheckAge readAt={readAt} />}>
          <Message tone="warning">
            <p>No coordinator will complete these transactions. Consumers with read_committed cannot read past them.</p>
          </Message>
          <Table
            label="Hanging transactions"
            rows={data}
            columns={columnsOf(setSelected)}
            rowKey={({ topic, partition, startOffset }) => `${partition} ${startOffset} ${topic}`}
            defaultSort="topic"
            sortParameter="sort-hanging"
          />
        </Section>
      )}
      {selected !== undefined && <AbortDialog transaction={selected} onClose={() => setSelected(undefined)} />}
    </>
  );
}

function columnsOf(onAbort: (transaction: HangingTransaction) => void): Column<HangingTransaction>[] {
  return [
    topicColumn(),
    PARTITION_COLUMN,
    {
      id: 'offset',
      title: 'First offset',
      width: '8rem',
      isNumber: true,
      from: 'tablet',
      sortBy: ({ startOffset }) => Number(startOffset),
      render: ({ startOffset }) => startOffset,
    },
    numberColumn('producerId', 'Producer id', { id: 'producer', width: '8rem', from: 'desktop' }, String),
    fieldColumn(
      'lastRecordAt',
      'Last record',
      { id: 'last', width: '9rem', isNumber: true, from: 'tablet' },
      ({ lastRecordAt }) => <Age time={lastRecordAt} />,
    ),
    actionColumn(
      'Abort',
      '4.5rem',
      onAbort,
      ({ topic, partition }) => `Abort the transaction in ${visibleLine(topic)}, partition ${partition}`,
    ),
  ];
}

function AbortDialog({ transaction, onClose }: { transaction: HangingTransaction; onClose: () => void }) {
  const { topic, partition, startOffset } = transaction;
  const body = { topic, partition, startOffset };
  return (
    <ChangeDialog
      title={`Abort the transaction in ${topic}, partition ${partition}`}
      action="Abort transaction"
      command={commands.value.abortHangingTransaction(body)}
      isDangerous
      change={{ method: 'POST', url: '/api/hanging-transactions/abort', body }}
      done={`Aborted the transaction in ${topic}.`}
      onClose={onClose}
    />
  );
}
