import { useState } from 'preact/hooks';
import { describeSearch } from '../../../../inspect/search/search-line.ts';
import { SHOWN_USER } from '../../../api/session-headers.ts';
import { fullPath } from '../../browser/base-path.ts';
import { followExport, newExportId } from '../../browser/exports.ts';
import { location } from '../../browser/location.ts';
import { session } from '../../browser/session.ts';
import { Button, Check, Segments } from '../../components/controls.tsx';
import { Dialog } from '../../components/dialog.tsx';
import { formatZonedTime } from '../../model/format.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';
import { recordsQuery, startOf } from './query.ts';
import { chosenColumns } from './record-table.tsx';

/** The export is streamed straight to a download, so it can be of any size. */
export function ExportDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  // Other tabs use the same parameters for other things.
  const showsRecords = location.value.path[2] === 'records';
  const query = showsRecords ? location.value.query : {};
  const { live: _, aborted: __, keyDecoder, valueDecoder, from = '', ...others } = recordsQuery(query);
  // An export reads forward to the end, whichever way the page is ordered.
  const filters = from.startsWith('newest') ? others : { ...others, from };
  const selection = describeSelection(filters);
  const hasFilters = selection !== '';
  const [format, setFormat] = useState<'jsonl' | 'csv'>('jsonl');
  const [id] = useState(newExportId);
  const columns = chosenColumns(query);
  const [hasColumns, setColumns] = useState(false);
  const isReport = format === 'csv' && hasColumns;
  const [isFiltered, setFiltered] = useState(hasFilters);
  // Exported files do not mark uncommitted records, so an import would turn them into ordinary records.
  const [hasAborted, setAborted] = useState(false);
  const [isDecoded, setDecoded] = useState(false);
  const url = buildUrl(['api', 'topics', topic, 'export'], {
    ...(isFiltered ? filters : {}),
    keyDecoder,
    valueDecoder,
    format,
    id,
    columns: isReport ? columns.join() : undefined,
    decode: isDecoded ? '1' : undefined,
    aborted: hasAborted ? 'show' : 'hide',
    [SHOWN_USER]: session.value?.user ?? undefined,
  });
  const onExport = (): void => {
    void followExport(topic, id);
    setTimeout(onClose);
  };
  return (
    <Dialog label="Export records" onClose={onClose}>
      <div class="content">
        <h2>Export records of {visibleText(topic)}</h2>
        <p role="status">
          {visibleText(`The file will contain all records${isFiltered ? selection : ' of the topic'}`)}
          {showsRecords ? ', not only those on the page.' : '.'}
          {!hasAborted && ' Records of open and aborted transactions are left out.'}
        </p>
        <Segments
          label="Format"
          value={format}
          options={[
            ['jsonl', 'JSON lines'],
            ['csv', 'CSV'],
          ]}
          onChange={setFormat}
        />
        {format === 'csv' &&
          (columns.length > 0 ? (
            <Check label="Only the fields chosen under Columns" isChecked={hasColumns} onChange={setColumns} />
          ) : (
            <p class="quiet">For a report with one column per field, first choose the fields under Columns.</p>
          ))}
        {hasFilters && (
          <Check label="Only records that match the current filters" isChecked={isFiltered} onChange={setFiltered} />
        )}
        <Check label="Include records of open and aborted transactions" isChecked={hasAborted} onChange={setAborted} />
        {!isReport && (
          <Check label="Decode keys and values as on the page" isChecked={isDecoded} onChange={setDecoded} />
        )}
        {isReport && <p class="quiet">A report cannot restore the records.</p>}
        {isDecoded && !isReport && (
          <p class="quiet">Importing this file would produce JSON instead of the original bytes.</p>
        )}
        <div class="actions">
          <Button onClick={onClose}>Cancel</Button>
          <a class="button primary" href={fullPath(url)} download="" onClick={onExport}>
            Export
          </a>
        </div>
      </div>
    </Dialog>
  );
}

/** Continues "all records". Empty if the filters select all of them. */
function describeSelection(filters: Query): string {
  const { partition = '', from } = filters;
  const { start, position } = startOf(from);
  const conditions = describeSearch(filters, filters['case'] === 'ignore');
  return [
    partition !== '' && ` of partition${partition.includes(',') ? 's' : ''} ${partition}`,
    start === 'offset' && ` from offset ${position}`,
    start === 'time' && ` from ${formatZonedTime(Number(position))}`,
    start === 'cursor' && ' from the offsets in the URL',
    conditions.length > 0 && ` in which ${conditions.join(', and ')}`,
  ]
    .filter((part) => part !== false)
    .join('');
}
