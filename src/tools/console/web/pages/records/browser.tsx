import { useEffect, useMemo, useState } from 'preact/hooks';
import type { BrowsedRecord, PartitionDetails, RecordData } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { RecordSearch, type SearchState } from '../../browser/record-search.ts';
import { changes } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { CopyBox } from '../../components/dialog.tsx';
import { Empty, ErrorMessage, Message, Progress } from '../../components/messages.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Badge } from '../../components/text.tsx';
import { formatBytes, formatCount, formatTimestamp, plural } from '../../model/format.ts';
import { outsideLogNotes } from '../../model/log-bounds.ts';
import { previewText, readableData } from '../../model/record-text.ts';
import type { Query } from '../../model/url.ts';
import { useTopicSchemas } from '../topics/schemas.tsx';
import { RecordDetail } from './detail.tsx';
import { Filters } from './filters.tsx';
import { recordsQuery, startOf } from './query.ts';

interface RecordsProps {
  readonly topic: string;
  readonly partitions: readonly PartitionDetails[];
}

function keyOf({ partition, offset }: BrowsedRecord): string {
  return `${partition}:${offset}`;
}

export function RecordBrowser({ topic, partitions }: RecordsProps) {
  const { query } = location.value;
  const [runs, setRuns] = useState(0);
  const searchQuery = recordsQuery(query);
  const search = useMemo(
    () => new RecordSearch(topic, searchQuery),
    [topic, JSON.stringify(searchQuery), runs, searchQuery['live'] === '1' ? 0 : changes.value],
  );
  useEffect(() => {
    void search.read();
    return () => search.stop();
  }, [search]);
  const state = search.state.value;
  const open = query['record'];
  return (
    <>
      <Filters query={query} partitions={partitions.length} />
      {searchQuery['filter'] !== undefined && state.error?.status !== 400 && (
        <FilterCommand topic={topic} query={searchQuery} />
      )}
      <StartNotes query={searchQuery} partitions={partitions} />
      <Status search={search} onRepeat={() => setRuns(runs + 1)} />
      {state.error !== undefined && <ErrorMessage error={state.error} onRetry={() => setRuns(runs + 1)} />}
      <div class={open === undefined ? undefined : 'split'}>
        <div>
          <Found search={search} state={state} openRow={open} />
        </div>
        {open !== undefined && (
          <RecordDetail
            key={open}
            topic={topic}
            partitions={partitions}
            position={open}
            known={state.records.find((record) => keyOf(record) === open)}
            onClose={() => setQuery({ record: undefined })}
          />
        )}
      </div>
    </>
  );
}

function FilterCommand({ topic, query }: { topic: string; query: Query }) {
  const command = commands.value.filterRecords(topic, query, useTopicSchemas(topic).data);
  return <CopyBox label="Command with this filter" text={command} />;
}

/** The search begins at the nearest offset that exists, so say if that is not the requested one. */
function StartNotes({ query, partitions }: { query: Query; partitions: readonly PartitionDetails[] }) {
  const { start, position } = startOf(query['from']);
  if (start !== 'offset') return null;
  const chosen = query['partition']?.split(',').map(Number);
  const notes = outsideLogNotes(
    partitions.filter(({ partition }) => chosen?.includes(partition) ?? true),
    Number(position),
  );
  if (notes.length === 0) return null;
  return (
    <Message tone="quiet">
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </Message>
  );
}

interface FoundProps {
  readonly search: RecordSearch;
  readonly state: SearchState;
  readonly openRow: string | undefined;
}

function Found({ search, state, openRow }: FoundProps) {
  const { records, status, next, error } = state;
  if (records.length === 0) {
    if (status === 'running' || error !== undefined) return null;
    return <Empty title={status === 'stopped' ? 'Nothing found before the search was stopped' : 'No records found'} />;
  }
  return (
    <>
      <Table
        label="Records"
        rows={records}
        columns={COLUMNS}
        rowKey={keyOf}
        onOpen={(record) => setQuery({ record: keyOf(record) })}
        openRow={openRow}
      />
      {status !== 'running' && next !== null && (
        <div class="after-table">
          <Button onClick={() => void search.read()}>Show more</Button>
        </div>
      )}
    </>
  );
}

/** How far the search is, and the button that stops it. */
function Status({ search, onRepeat }: { search: RecordSearch; onRepeat: () => void }) {
  const { status, records, scannedRecords, scannedBytes, totalRecords } = search.state.value;
  const isRunning = status === 'running';
  const searched = `${formatCount(scannedRecords)}${totalRecords === null ? '' : ` of ${formatCount(totalRecords)}`} searched`;
  return (
    <div class="toolbar search-status">
      {isRunning ? (
        <Button onClick={() => search.stop()}>Stop</Button>
      ) : (
        <Button onClick={onRepeat}>{search.isLive ? 'Continue' : 'Refresh'}</Button>
      )}
      <span role="status">
        {search.isLive && isRunning
          ? 'Live: new records appear at the top. A busy topic shows only its newest.'
          : plural(records.length, 'record')}
      </span>
      <span class="quiet">
        {searched}, {formatBytes(scannedBytes)}
      </span>
      {isRunning && totalRecords !== null && (
        <Progress label="Searched" value={scannedRecords / Math.max(1, totalRecords)} />
      )}
    </div>
  );
}

/** One line of a key or value. */
export function Preview({ data }: { data: RecordData | null }) {
  if (data === null) return <span class="quiet">null</span>;
  const shown = readableData(data);
  if (shown.text === '') return <span class="quiet">empty</span>;
  return (
    <>
      {data.decoded?.json === null && (
        <>
          <Badge tone="warning">Not decoded</Badge>{' '}
        </>
      )}
      <bdi class={`mono ${shown.kind === 'binary' ? 'quiet' : ''}`} dir="auto">
        {previewText(shown)}
      </bdi>
    </>
  );
}

const COLUMNS: readonly Column<BrowsedRecord>[] = [
  {
    id: 'offset',
    title: 'Offset',
    width: '7rem',
    render: (record) => (
      <button type="button" class="text-button" aria-label={`Record ${record.offset} of partition ${record.partition}`}>
        {record.offset}
      </button>
    ),
  },
  {
    id: 'partition',
    title: 'Partition',
    width: '6rem',
    from: 'tablet',
    render: ({ partition }) => partition,
  },
  {
    id: 'time',
    title: 'Time',
    width: '13rem',
    from: 'tablet',
    render: ({ timestamp, exactTimestamp }) => exactTimestamp ?? formatTimestamp(timestamp),
  },
  { id: 'key', title: 'Key', width: '13%', from: 'desktop', render: ({ key }) => <Preview data={key} /> },
  {
    id: 'value',
    title: 'Value',
    render: ({ value, transaction }) => (
      <>
        {transaction === 'aborted' && (
          <>
            <Badge tone="bad">Aborted</Badge>{' '}
          </>
        )}
        {transaction === 'pending' && (
          <>
            <Badge tone="warning">Pending</Badge>{' '}
          </>
        )}
        <Preview data={value} />
      </>
    ),
  },
  {
    id: 'bytes',
    title: 'Size',
    width: '6rem',
    isNumber: true,
    from: 'desktop',
    render: ({ bytes }) => formatBytes(bytes),
  },
];
