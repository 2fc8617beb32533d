import { useState } from 'preact/hooks';
import { fullPath } from '../../browser/base-path.ts';
import { location } from '../../browser/location.ts';
import { Button, Check, Segments } from '../../components/controls.tsx';
import { Dialog } from '../../components/dialog.tsx';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';
import { recordsQuery } from './query.ts';

/** The export is streamed straight to a download, so it can be of any size. */
export function ExportDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  const { live: _, aborted: __, keyDecoder, valueDecoder, ...filters } = recordsQuery(location.value.query);
  const hasFilters = Object.keys(filters).length > 0;
  const [format, setFormat] = useState<'jsonl' | 'csv'>('jsonl');
  const [isFiltered, setFiltered] = useState(hasFilters);
  // Exported files do not mark uncommitted records, so an import would turn them into ordinary records.
  const [hasAborted, setAborted] = useState(false);
  const [isDecoded, setDecoded] = useState(false);
  const url = buildUrl(['api', 'topics', topic, 'export'], {
    ...(isFiltered ? filters : {}),
    keyDecoder,
    valueDecoder,
    format,
    decode: isDecoded ? '1' : undefined,
    aborted: hasAborted ? 'show' : 'hide',
  });
  return (
    <Dialog label="Export records" onClose={onClose}>
      <div class="content">
        <h2>Export records of {visibleText(topic)}</h2>
        <Segments
          label="Format"
          value={format}
          options={[
            ['jsonl', 'JSON lines'],
            ['csv', 'CSV'],
          ]}
          onChange={setFormat}
        />
        {hasFilters && (
          <Check label="Only records that match the current filters" isChecked={isFiltered} onChange={setFiltered} />
        )}
        <Check label="Include records of open and aborted transactions" isChecked={hasAborted} onChange={setAborted} />
        <Check label="Decode keys and values as on the page" isChecked={isDecoded} onChange={setDecoded} />
        {isDecoded && <p class="quiet">Importing this file would produce JSON instead of the original bytes.</p>}
        <div class="actions">
          <Button onClick={onClose}>Cancel</Button>
          <a class="button primary" href={fullPath(url)} download="" onClick={() => setTimeout(onClose)}>
            Export
          </a>
        </div>
      </div>
    </Dialog>
  );
}
