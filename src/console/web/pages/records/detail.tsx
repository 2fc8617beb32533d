import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { BrowsedRecord, RecordData } from '../../../api/api-types.ts';
import { RecordSearch } from '../../browser/record-search.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ErrorMessage, Loading } from '../../components/messages.tsx';
import { Facts } from '../../components/page.tsx';
import { formatBytes, formatTime } from '../../model/format.ts';
import { hexDump, indentJson } from '../../model/record-text.ts';
import { visibleText } from '../../model/visible-text.ts';
import { SendDialog } from './send.tsx';

interface DetailProps {
  readonly topic: string;
  readonly partitions: number;
  /** `PARTITION:OFFSET` */
  readonly position: string;
  /** The record as the list has it, perhaps only with the beginning of its value. */
  readonly known: BrowsedRecord | undefined;
  readonly onClose: () => void;
}

function isComplete({ key, value, headers }: BrowsedRecord): boolean {
  return ![key, value, ...headers.map((header) => header.value)].some((data) => data?.isTruncated);
}

/** Loads one record with all of its value. */
function useWholeRecord(topic: string, position: string, known: BrowsedRecord | undefined) {
  const [partition = '', offset = ''] = position.split(':');
  const search = useMemo(
    () => new RecordSearch(topic, { partition, from: `offset:${offset}`, limit: '1' }),
    [topic, position],
  );
  const isNeeded = known === undefined || !isComplete(known);
  useEffect(() => {
    if (!isNeeded) return;
    void search.read();
    return () => search.stop();
  }, [search, isNeeded]);
  const { records, status, error } = search.state.value;
  return { record: records.find((record) => record.offset === offset) ?? known, status, error };
}

export function RecordDetail({ topic, partitions, position, known, onClose }: DetailProps) {
  const { record, status, error } = useWholeRecord(topic, position, known);
  const [isSending, setSending] = useState(false);
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key === 'Escape' && document.querySelector('dialog[open]') === null) onClose();
    };
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, [onClose]);
  useEffect(() => {
    const element = panel.current;
    const previous = document.activeElement;
    // On small screens the panel covers the list.
    if (element === null || getComputedStyle(element).position !== 'fixed') return;
    element.focus();
    return () => (previous as HTMLElement | null)?.focus();
  }, []);
  return (
    <aside ref={panel} tabIndex={-1} class="panel" aria-label="Record">
      <div class="panel-head">
        <h2>Record {position.split(':')[1]}</h2>
        <Button kind="plain" icon="close" label="Close" onClick={onClose} />
      </div>
      {error !== undefined && <ErrorMessage error={error} />}
      {record === undefined &&
        error === undefined &&
        (status === 'running' ? <Loading /> : <p>This record does not exist. Retention may have deleted it.</p>)}
      {record !== undefined && (
        <>
          <Parts record={record} />
          {allowsChanges() && (
            <div>
              <Button isDisabled={!isComplete(record)} onClick={() => setSending(true)}>
                Edit and send again
              </Button>
            </div>
          )}
        </>
      )}
      {isSending && (
        <SendDialog topic={topic} partitions={partitions} record={record} onClose={() => setSending(false)} />
      )}
    </aside>
  );
}

function Parts({ record }: { record: BrowsedRecord }) {
  const { partition, offset, timestamp, key, value, headers, bytes } = record;
  return (
    <>
      <Facts
        facts={[
          ['Partition', partition],
          ['Offset', offset],
          ['Time', formatTime(timestamp, { hasMilliseconds: true })],
          ['Size', formatBytes(bytes)],
        ]}
      />
      <Data title="Key" data={key} />
      <Data title="Value" data={value} />
      {headers.length > 0 && (
        <section class="data">
          <h3>Headers</h3>
          <Facts
            facts={headers.map((header) => [header.key, <Content key={header.key} data={header.value} />] as const)}
          />
        </section>
      )}
    </>
  );
}

const KINDS: Readonly<Record<RecordData['kind'], string>> = { text: 'Text', json: 'JSON', binary: 'Binary' };

function Data({ title, data }: { title: string; data: RecordData | null }) {
  return (
    <section class="data">
      <h3>
        {title}
        {data !== null && (
          <span class="quiet">
            {KINDS[data.kind]}, {formatBytes(data.bytes)}
          </span>
        )}
      </h3>
      <Content data={data} />
      {data?.isTruncated && <p class="quiet">This is only the beginning.</p>}
    </section>
  );
}

function Content({ data }: { data: RecordData | null }) {
  if (data === null) return <span class="quiet">null</span>;
  if (data.kind === 'binary') return <pre class="payload">{hexDump(data.text)}</pre>;
  if (data.kind === 'text' || data.isTruncated) {
    return (
      <pre class="payload wraps" dir="auto">
        {visibleText(data.text)}
      </pre>
    );
  }
  return (
    <pre class="payload wraps">
      {indentJson(data.text).map(({ text, isKey }) => (isKey ? <b>{visibleText(text)}</b> : visibleText(text)))}
    </pre>
  );
}
