import { useEffect, useRef, useState } from 'preact/hooks';
import type { ImportResult } from '../../../api/api-types.ts';
import { IMPORT_ENCODINGS, type ImportEncoding } from '../../../api/records/import-encodings.ts';
import { asApiError } from '../../browser/api.ts';
import { checkEncoding } from '../../browser/file-encoding.ts';
import { useImportPreview } from '../../browser/import-preview.ts';
import { notify } from '../../browser/notices.ts';
import { reloadAll } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { uploadRecords } from '../../browser/upload.ts';
import { Check, Segments, Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Message, Progress } from '../../components/messages.tsx';
import { formatBytes, plural } from '../../model/format.ts';
import { ImportPreviewView } from './import-preview.tsx';

type Format = 'lines' | 'jsonl' | 'csv';

const EXPLANATIONS: Readonly<Record<Format, string>> = {
  lines: 'Each line is the value of a record.',
  jsonl: 'Each line is an object with key, value and headers, as in an exported file.',
  csv: 'The first row names the columns. An exported file restores its records. In other files, each row is a JSON object.',
};

const SEPARATORS = [
  ['', 'Decide by the first row'],
  [',', 'Comma'],
  [';', 'Semicolon'],
  ['\t', 'Tab'],
  ['|', 'Pipe (|)'],
] as const;

const ROW_KINDS = [
  ['', 'Decide by the header'],
  ['records', 'Exported records'],
  ['objects', 'JSON objects'],
] as const;

function formatOf(name: string): Format {
  if (/\.(jsonl|ndjson|json)$/i.test(name)) return 'jsonl';
  return /\.[ct]sv$/i.test(name) ? 'csv' : 'lines';
}

/** Previews and imports the records of a file. The file name determines the format, which the user can change. */
export function ImportDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [format, setFormat] = useState<Format>('lines');
  const [keepsPartitions, setKeepsPartitions] = useState(false);
  const [rows, setRows] = useState<'' | 'records' | 'objects'>('');
  const [encoding, setEncoding] = useState<ImportEncoding>('utf-8');
  const [separator, setSeparator] = useState('');
  const [names, setNames] = useState('');
  const [keyColumn, setKeyColumn] = useState('');
  const [acceptsDuplicates, setAcceptsDuplicates] = useState(false);
  const { upload, stop, progress, isStopping, isPartlyImported } = useUpload(topic);
  const choose = (chosen: File | undefined): void => {
    if (chosen === file) return;
    setFile(chosen);
    setAcceptsDuplicates(false);
    // These would silently misread another file.
    if (file !== undefined) {
      setEncoding('utf-8');
      setSeparator('');
      setNames('');
    }
    if (chosen !== undefined) setFormat(formatOf(chosen.name));
  };
  const csv = {
    separator: separator || undefined,
    columns: names.trim() || undefined,
    rows: rows || undefined,
    keyColumn: keyColumn.trim() || undefined,
  };
  const reading = { format, encoding: encoding === 'utf-8' ? undefined : encoding, ...(format === 'csv' && csv) };
  const query = { ...reading, partitions: keepsPartitions && format !== 'lines' ? 'keep' : undefined };
  const previewed = useImportPreview(topic, file, query);
  const isReadable = !previewed.isPending && previewed.preview !== undefined && previewed.preview.error === undefined;
  return (
    <ChangeDialog
      title={`Import records into ${topic}`}
      action="Import"
      command={file && commands.value.importRecords(topic, { file: file.name, keepsPartitions, ...reading })}
      change="only adds"
      isWide
      isBlocked={!isReadable || (isPartlyImported && !acceptsDuplicates)}
      onApply={() => {
        setAcceptsDuplicates(false);
        return upload(file!, query);
      }}
      done={({ records, bytes, columns }) =>
        `${plural(records, 'record')} imported from ${formatBytes(bytes)}${columns ? `, with the fields ${columns.join(', ')}` : ''}.`
      }
      onClose={() => stop() || onClose()}
    >
      <input
        type="file"
        class="file"
        aria-label="File"
        onChange={(event) => choose(event.currentTarget.files?.[0])}
        // Choosing the same file again, after correcting it, fires `cancel`, which would also close the dialog.
        onCancel={(event) => {
          event.stopPropagation();
          choose(event.currentTarget.files?.[0]);
        }}
      />
      <Segments
        label="Format"
        value={format}
        options={[
          ['lines', 'Lines'],
          ['jsonl', 'JSON lines'],
          ['csv', 'CSV'],
        ]}
        onChange={setFormat}
      />
      <p class="quiet">{EXPLANATIONS[format]}</p>
      <div class="form-row">
        <Select label="Encoding" value={encoding} options={IMPORT_ENCODINGS} onChange={setEncoding} />
        {format === 'csv' && (
          <>
            <Select label="Separator" value={separator} options={SEPARATORS} onChange={setSeparator} />
            <Select label="Rows" value={rows} options={ROW_KINDS} onChange={setRows} />
          </>
        )}
      </div>
      {format === 'csv' && (
        <div class="form-row">
          <TextField
            label="Column names"
            hint="For a file without a header, as in id,name,price."
            value={names}
            onInput={setNames}
          />
          <TextField label="Key column" hint="Optional, for JSON objects." value={keyColumn} onInput={setKeyColumn} />
        </div>
      )}
      {format !== 'lines' && (
        <Check label="Keep the partitions of the file" isChecked={keepsPartitions} onChange={setKeepsPartitions} />
      )}
      <ImportPreviewView {...previewed} />
      {isPartlyImported && progress === undefined && (
        <Message tone="warning">
          <p>An import stopped partway. Any rows that it wrote will be duplicated if this file contains them.</p>
          <Check label="Import this file anyway" isChecked={acceptsDuplicates} onChange={setAcceptsDuplicates} />
        </Message>
      )}
      {progress !== undefined && (
        <>
          <Progress label="Import progress" value={progress.share} />
          <p>
            {isStopping ? 'Stopping' : 'Importing'}: {plural(progress.records, 'record')} written so far.
          </p>
        </>
      )}
    </ChangeDialog>
  );
}

/** `stop` returns false if there is nothing to stop. Leaving the page stops the import too. */
function useUpload(topic: string) {
  const [progress, setProgress] = useState<{ records: number; share: number }>();
  const [isStopping, setStopping] = useState(false);
  // Choosing a file does not reset this, because a corrected file begins with the same rows.
  const [isPartlyImported, setPartlyImported] = useState(false);
  const running = useRef<AbortController | undefined>(undefined);
  const isClosed = useRef(false);
  const stop = (): boolean => {
    if (running.current?.signal.aborted !== false) return false;
    running.current.abort();
    setStopping(true);
    return true;
  };
  useEffect(
    () => () => {
      isClosed.current = true;
      running.current?.abort();
    },
    [],
  );
  const upload = async (file: File, query: Readonly<Record<string, string | undefined>>): Promise<ImportResult> => {
    const onProgress = ({ records, bytes }: ImportResult) => setProgress({ records, share: bytes / (file.size || 1) });
    running.current = new AbortController();
    onProgress({ records: 0, bytes: 0 });
    try {
      const { signal } = running.current;
      await checkEncoding(file, {
        encoding: query['encoding'] ?? 'utf-8',
        isJson: query['format'] === 'jsonl',
        signal,
      });
      return await uploadRecords(topic, file, { query, signal, onProgress, onPartial: () => setPartlyImported(true) });
    } catch (error) {
      if (isClosed.current) notify(asApiError(error).message);
      void reloadAll();
      throw error;
    } finally {
      running.current = undefined;
      setProgress(undefined);
      setStopping(false);
    }
  };
  return { upload, stop, progress, isStopping, isPartlyImported };
}
