import { useLayoutEffect } from 'preact/hooks';
import { stringifyExactJson } from '../../../../../common/schemas/exact-json.ts';
import { fieldsIn, plainName } from '../../../../inspect/search/field-names.ts';
import type { BrowsedRecord, RecordData } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { type Column, Table } from '../../components/table.tsx';
import { Badge } from '../../components/text.tsx';
import { formatTimestamp, UNKNOWN } from '../../model/format.ts';
import { fieldsOf } from '../../model/record-fields.ts';
import { previewText, readableData } from '../../model/record-text.ts';
import type { Query } from '../../model/url.ts';
import { visibleLine } from '../../model/visible-text.ts';

export const MAX_COLUMNS = 8;

export function chosenColumns(query: Query): string[] {
  return fieldsIn(query['columns'] ?? '').slice(0, MAX_COLUMNS);
}

/** The format of the `record` query parameter. */
export function positionOf({ partition, offset }: BrowsedRecord): string {
  return `${partition}:${offset}`;
}

export function RecordTable({ records, query }: { records: readonly BrowsedRecord[]; query: Query }) {
  useArrowKeys(records, query['record']);
  const fields = chosenColumns(query);
  const [first = VALUE_COLUMN, ...others] = fields.map(columnOfField);
  const marked: Column<BrowsedRecord> = {
    ...first,
    render: (record) => (
      <>
        <Outcome record={record} />
        {first.render(record)}
      </>
    ),
  };
  // With many field columns, hide the key and time to make room.
  const rest = fields.length > 4 ? POSITION_COLUMNS : [...KEY_AND_TIME_COLUMNS, ...POSITION_COLUMNS];
  return (
    <Table
      label="Records"
      rows={records}
      columns={[marked, ...others, ...rest]}
      rowKey={positionOf}
      onOpen={(record) => setQuery({ record: positionOf(record) })}
      openRow={query['record']}
    />
  );
}

/** The record after or before the open one. If that is not in the list, the first record is next. */
export function neighbourOf(records: readonly BrowsedRecord[], open: string | undefined, step: 1 | -1) {
  return records[records.findIndex((record) => positionOf(record) === open) + step];
}

/** The up and down arrows open the adjacent record. Down also moves from the search field to the first record. */
function useArrowKeys(records: readonly BrowsedRecord[], open: string | undefined): void {
  // Use a layout effect, because a held key would repeat before a deferred effect runs.
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : undefined;
      if (step === undefined || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
      const target = event.target as HTMLElement;
      const isInLine = target.matches('.search-line > .search-input > input');
      if (!isInLine && (open === undefined || target.closest('input, select, dialog, .menu, .popover, .panel'))) return;
      // Stop the table from also moving the focus.
      event.stopPropagation();
      event.preventDefault();
      const next = neighbourOf(records, isInLine ? undefined : open, step);
      if (next === undefined) return;
      setQuery({ record: positionOf(next) });
      document.getElementById(`record-${positionOf(next)}`)?.focus();
    };
    window.addEventListener('keydown', onKey, { capture: true });
    return () => window.removeEventListener('keydown', onKey, { capture: true });
  }, [records, open]);
}

function Outcome({ record: { transaction } }: { record: BrowsedRecord }) {
  if (transaction !== 'aborted' && transaction !== 'pending') return null;
  return <>{transaction === 'aborted' ? <Badge tone="bad">Aborted</Badge> : <Badge tone="warning">Pending</Badge>} </>;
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

function columnOfField(field: string): Column<BrowsedRecord> {
  const render = (record: BrowsedRecord) => {
    const value = fieldsOf(record).get(field);
    if (value === undefined) {
      const isTruncated = field.startsWith('value') && record.value !== null && readableData(record.value).isTruncated;
      return <span class="quiet">{isTruncated ? 'too long for the list' : UNKNOWN}</span>;
    }
    const text = typeof value === 'string' ? value : stringifyExactJson(value);
    return <Preview data={{ kind: 'text', text, bytes: text.length, isTruncated: false }} />;
  };
  return { id: field, title: visibleLine(plainName(field).replace(/^value\./, '')), render };
}

const VALUE_COLUMN: Column<BrowsedRecord> = {
  id: 'value',
  title: 'Value',
  render: ({ value }) => <Preview data={value} />,
};

const KEY_AND_TIME_COLUMNS: readonly Column<BrowsedRecord>[] = [
  { id: 'key', title: 'Key', width: '8.5rem', from: 'tablet', render: ({ key }) => <Preview data={key} /> },
  {
    id: 'time',
    title: 'Time',
    width: '17.5rem',
    from: 'desktop',
    render: ({ timestamp, exactTimestamp }) => exactTimestamp ?? formatTimestamp(timestamp),
  },
];

const POSITION_COLUMNS: readonly Column<BrowsedRecord>[] = [
  {
    id: 'partition',
    title: 'Partition',
    width: '5.5rem',
    isNumber: true,
    from: 'tablet',
    render: ({ partition }) => partition,
  },
  {
    id: 'offset',
    title: 'Offset',
    width: '6.5rem',
    isNumber: true,
    render: (record) => (
      <button
        type="button"
        id={`record-${positionOf(record)}`}
        // Tab leads from the open record's row to its panel. The arrow keys reach the other rows.
        tabIndex={[undefined, positionOf(record)].includes(location.value.query['record']) ? 0 : -1}
        class="text-button"
        aria-label={`Record ${record.offset} of partition ${record.partition}`}
      >
        {record.offset}
      </button>
    ),
  },
];
