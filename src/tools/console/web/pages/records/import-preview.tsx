import type { ImportPreview, PreviewedRecord, RecordData } from '../../../api/api-types.ts';
import { ApiError } from '../../browser/api.ts';
import type { PreviewState } from '../../browser/import-preview.ts';
import { ErrorMessage, Loading } from '../../components/messages.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Name, Tag } from '../../components/text.tsx';
import { formatTimestamp } from '../../model/format.ts';
import { visibleLine } from '../../model/visible-text.ts';
import { Preview } from './record-table.tsx';

/** The first records of a file as they will be stored, and what would stop its import. */
export function ImportPreviewView({ preview, error, isPending, reload }: PreviewState) {
  return (
    <div class="plan" aria-busy={isPending}>
      {error !== undefined && <ErrorMessage error={error} onRetry={reload} />}
      {preview !== undefined && <Outcome {...preview} />}
      {isPending && (preview ?? error) === undefined && <Loading>Reading the file</Loading>}
    </div>
  );
}

function Outcome({ records, columns, error }: ImportPreview) {
  const rejection = error && (
    <ErrorMessage error={new ApiError(0, error.code, error.message, error.remedy ?? undefined)} />
  );
  if (records.length === 0) return rejection ?? <p>The file has no records.</p>;
  const used = COLUMNS.filter(({ isUsed }) => isUsed === undefined || records.some(isUsed));
  return (
    <>
      {rejection}
      <p>
        The first records, as they will be stored
        {columns?.map((name, at) => (
          <>
            {at === 0 ? ', with the fields ' : ' '}
            <Tag>
              <Name>{name}</Name>
            </Tag>
          </>
        ))}
      </p>
      <Table label="Preview" rows={records} columns={used} rowKey={({ line }) => String(line)} />
    </>
  );
}

/** Unlike the list of records, this keeps every space, and all the text that the console has sent. */
function Content({ data }: { data: RecordData | null }) {
  if (data === null || data.kind === 'binary' || data.text === '') return <Preview data={data} />;
  return (
    <bdi class="mono verbatim">
      {visibleLine(data.text)}
      {data.isTruncated && '…'}
    </bdi>
  );
}

/** A column with `isUsed` appears only if some record needs it. */
const COLUMNS: readonly (Column<PreviewedRecord> & { readonly isUsed?: (record: PreviewedRecord) => boolean })[] = [
  { id: 'line', title: 'Line', width: '3.5rem', isNumber: true, from: 'tablet', render: ({ line }) => line },
  { id: 'key', title: 'Key', width: '18%', wraps: true, render: ({ key }) => <Content data={key} /> },
  { id: 'value', title: 'Value', wraps: true, render: ({ value }) => <Content data={value} /> },
  {
    id: 'headers',
    title: 'Headers',
    width: '18%',
    from: 'tablet',
    wraps: true,
    isUsed: ({ headers }) => headers.length > 0,
    render: ({ headers }) =>
      headers.map(({ key, value }) => (
        <div>
          <Name>{key}</Name>: <Content data={value} />
        </div>
      )),
  },
  {
    id: 'time',
    title: 'Time',
    width: '18%',
    from: 'tablet',
    wraps: true,
    isUsed: ({ timestamp }) => timestamp !== undefined,
    render: ({ timestamp }) =>
      timestamp && (Number.isSafeInteger(Number(timestamp)) ? formatTimestamp(Number(timestamp)) : timestamp),
  },
  {
    id: 'partition',
    title: 'Partition',
    width: '5.5rem',
    isNumber: true,
    from: 'tablet',
    isUsed: ({ partition }) => partition !== undefined,
    render: ({ partition }) => partition,
  },
];
