import { useEffect, useRef, useState } from 'preact/hooks';
import type { ImportResult } from '../../../api/api-types.ts';
import { IMPORT_ENCODINGS, type ImportEncoding } from '../../../api/records/import-encodings.ts';
import { asApiError } from '../../browser/api.ts';
import { checkEncoding } from '../../browser/file-encoding.ts';
import { notify } from '../../browser/notices.ts';
import { reloadAll } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { uploadRecords } from '../../browser/upload.ts';
import { Check, Segments, Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Progress } from '../../components/messages.tsx';
import { formatBytes, plural } from '../../model/format.ts';

type Format = 'lines' | 'jsonl' | 'csv';

const EXPLANATIONS: Readonly<Record<Format, string>> = {
  lines: 'Each line is the value of a record.',
  jsonl: 'Each line is an object with key, value and headers, as in an exported file.',
  csv: 'The first row names the columns. An exported file restores its records. In other files, each row is a JSON object.',
};

function formatOf(name: string): Format {
  if (/\.(jsonl|ndjson|json)$/i.test(name)) return 'jsonl';
  return /\.[ct]sv$/i.test(name) ? 'csv' : 'lines';
}

/** Imports records from a file. The file name determines the format, which the user can change. */
export function ImportDialog({ topic, onClose }: { topic: string; onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [format, setFormat] = useState<Format>('lines');
  const [keepsPartitions, setKeepsPartitions] = useState(false);
  const [rows, setRows] = useState<'' | 'records' | 'objects'>('');
  const [encoding, setEncoding] = useState<ImportEncoding>('utf-8');
  const [names, setNames] = useState('');
  const [keyColumn, setKeyColumn] = useState('');
  const { upload, stop, progress, isStopping } = useUpload(topic);
  const choose = (chosen: File | undefined): void => {
    setFile(chosen);
    // Both would silently misread another file.
    if (file !== undefined) {
      setEncoding('utf-8');
      setNames('');
    }
    if (chosen !== undefined) setFormat(formatOf(chosen.name));
  };
  const csv = { columns: names.trim() || undefined, rows: rows || undefined, keyColumn: keyColumn.trim() || undefined };
  const reading = { format, encoding: encoding === 'utf-8' ? undefined : encoding, ...(format === 'csv' && csv) };
  const query = { ...reading, partitions: keepsPartitions && format !== 'lines' ? 'keep' : undefined };
  return (
    <ChangeDialog
      title={`Import records into ${topic}`}
      action="Import"
      command={file && commands.value.importRecords(topic, { file: file.name, keepsPartitions, ...reading })}
      change="only adds"
      onApply={() => upload(file!, query)}
      done={({ records, bytes, columns }) =>
        `${plural(records, 'record')} imported from ${formatBytes(bytes)}${columns ? `, with the fields ${columns.join(', ')}` : ''}.`
      }
      onClose={() => stop() || onClose()}
    >
      <input type="file" class="file" aria-label="File" onChange={(event) => choose(event.currentTarget.files?.[0])} />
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
      <Select label="Encoding" value={encoding} options={IMPORT_ENCODINGS} onChange={setEncoding} />
      {format === 'csv' && (
        <>
          <Select
            label="Rows"
            value={rows}
            options={[
              ['', 'Decide by the header'],
              ['records', 'Exported records'],
              ['objects', 'JSON objects'],
            ]}
            onChange={setRows}
          />
          <TextField
            label="Column names"
            hint="Only for a file without a header, as in id,name,price."
            value={names}
            onInput={setNames}
          />
          <TextField label="Key column" hint="Optional, for JSON objects." value={keyColumn} onInput={setKeyColumn} />
        </>
      )}
      {format !== 'lines' && (
        <Check label="Keep the partitions of the file" isChecked={keepsPartitions} onChange={setKeepsPartitions} />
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
      return await uploadRecords(topic, file, { query, signal, onProgress });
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
  return { upload, stop, progress, isStopping };
}
