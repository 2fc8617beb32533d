import { useEffect, useState } from 'preact/hooks';
import { describeFailures } from '../../../../inspect/search/filter-failures.ts';
import { formatSearchLine } from '../../../../inspect/search/search-line.ts';
import type { PartitionDetails } from '../../../api/api-types.ts';
import { MAX_LIVE_RECORDS } from '../../../api/records/live-limit.ts';
import { location, setQuery } from '../../browser/location.ts';
import { type RecordSearch, useRecordSearch } from '../../browser/record-search.ts';
import { changes } from '../../browser/resource.ts';
import { Button } from '../../components/controls.tsx';
import { Empty, ErrorMessage, Message, Progress } from '../../components/messages.tsx';
import { Link } from '../../components/text.tsx';
import { formatBytes, formatCount, plural } from '../../model/format.ts';
import { startBefore } from '../../model/live-records.ts';
import { outsideLogNotes } from '../../model/log-bounds.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { visibleLine } from '../../model/visible-text.ts';
import { DeadLetterNote } from './dead-letter-note.tsx';
import { RecordDetail } from './detail.tsx';
import { ConditionHint, FieldHint, Interpretation } from './field-hint.tsx';
import { recordsQuery, startOf } from './query.ts';
import { positionOf, RecordTable } from './record-table.tsx';
import { SearchForm } from './search-form.tsx';
import { ViewOptions } from './view-options.tsx';

interface RecordsProps {
  readonly topic: string;
  readonly partitions: readonly PartitionDetails[];
}

export function RecordBrowser({ topic, partitions }: RecordsProps) {
  const { query } = location.value;
  const [runs, setRuns] = useState(0);
  const repeat = (): void => setRuns(runs + 1);
  const [typed, setTyped] = useState('');
  const [isDraft, setDraft] = useState(false);
  const onSearch = (line: string): void => {
    setTyped(line);
    repeat();
  };
  const searchQuery = recordsQuery(query);
  const search = useRecordSearch(topic, searchQuery, { run: `${runs} ${query['live'] === '1' ? 0 : changes.value}` });
  const { records, status, error, scannedRecords, filterFailures, hasSeveralPages } = search.state.value;
  const retry = search.isLive ? () => void search.read() : repeat;
  const { record: open, filter, text } = query;
  useEffect(() => {
    const isOnlyMatch = status === 'ended' && records.length === 1 && formatSearchLine(query) !== '';
    if (isOnlyMatch && open === undefined) setQuery({ record: positionOf(records[0]!) });
  }, [search, status]);
  const findsNothing = records.length === 0 && error === undefined && (scannedRecords > 0 || search.isLive);
  return (
    <div class="records">
      <SearchForm query={query} partitions={partitions.length} onSearch={onSearch} onDraft={setDraft} />
      <div class="toolbar search-status">
        <Status search={search} isDraft={isDraft} onRepeat={repeat} />
        <ViewOptions topic={topic} query={query} records={records} />
      </div>
      <StartNotes query={searchQuery} partitions={partitions} />
      <LiveNotes search={search} />
      <DeadLetterNote topic={topic} records={records} />
      {error !== undefined && <ErrorMessage error={error} onRetry={retry} />}
      {filterFailures !== undefined && (
        <Message tone="warning">
          <p>The filter {visibleLine(describeFailures(filterFailures, hasSeveralPages))}.</p>
        </Message>
      )}
      {filter && findsNothing && <FieldHint topic={topic} filter={filter} query={query} />}
      {text && !filter && findsNothing && <ConditionHint text={text} />}
      {(status !== 'running' || search.isLive) && records.length === 0 && <Interpretation line={typed} query={query} />}
      <div class={open === undefined ? undefined : 'split'}>
        <div>
          <Found search={search} query={query} />
        </div>
        {open !== undefined && <RecordDetail topic={topic} partitions={partitions} position={open} records={records} />}
      </div>
    </div>
  );
}

/** The search starts at the nearest existing offset, so tell the user if that differs from the requested one. */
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

function LiveNotes({ search }: { search: RecordSearch }) {
  const { records, hasGap, isRecreated } = search.state.value;
  const { path, query } = location.value;
  const older = buildUrl(path, { ...query, live: undefined, record: undefined, from: startBefore(records) });
  return (
    <>
      {isRecreated && (
        <Message tone="warning">
          <p>The topic was deleted and recreated. The live view continues at the start of the new topic.</p>
        </Message>
      )}
      {hasGap && (
        <Message tone="quiet">
          <p>
            Some records are not shown, because the live view keeps only the newest {formatCount(MAX_LIVE_RECORDS)}.{' '}
            <Link href={older}>Show the older records</Link>
          </p>
        </Message>
      )}
    </>
  );
}

function Found({ search, query }: { search: RecordSearch; query: Query }) {
  const { records, status, isComplete, error } = search.state.value;
  const isEmpty = records.length === 0;
  if (isEmpty && (status === 'running' || error !== undefined)) return null;
  return (
    <>
      {isEmpty ? (
        <Empty title={status === 'stopped' ? 'Nothing found before the search was stopped' : 'No records found'} />
      ) : (
        <RecordTable records={records} query={query} />
      )}
      {status !== 'running' && !isEmpty && !isComplete && !search.isLive && (
        <div class="after-table">
          <Button onClick={() => void search.read()}>Show more</Button>
        </div>
      )}
    </>
  );
}

/** Shows the search progress, and the buttons that stop, continue and repeat the search. */
function Status({ search, isDraft, onRepeat }: { search: RecordSearch; isDraft: boolean; onRepeat: () => void }) {
  const { status, records, scannedRecords, scannedBytes, totalRecords, isComplete, isReconnecting, error } =
    search.state.value;
  const isRunning = status === 'running';
  const canContinue = search.isLive ? !isRunning : status === 'stopped' && !isComplete;
  // An error may have left out a partition or a batch.
  const isPartial = error === undefined ? !isComplete : records.length > 0;
  const count = `${plural(records.length, 'record')}${isPartial && !isRunning && !search.isLive ? ', more may match' : ''}`;
  const liveStatus = isReconnecting
    ? 'Reconnecting. Records that arrive in the meantime will be searched too.'
    : 'Live: new records appear at the top.';
  const searched = `${formatCount(scannedRecords)}${totalRecords === null ? '' : ` of ${formatCount(totalRecords)}`} searched`;
  return (
    <>
      <span role="status">{search.isLive && isRunning ? liveStatus : count}</span>
      <span class="quiet">
        {isDraft ? 'Click Search to apply your changes.' : `${searched}, ${formatBytes(scannedBytes)}`}
      </span>
      <button
        type="button"
        class="text-button"
        onClick={isRunning ? () => search.stop() : canContinue ? () => void search.read() : onRepeat}
      >
        {isRunning ? 'Stop' : canContinue ? 'Continue' : 'Refresh'}
      </button>
      {isRunning && totalRecords !== null && (
        <Progress label="Searched" value={scannedRecords / Math.max(1, totalRecords)} />
      )}
    </>
  );
}
