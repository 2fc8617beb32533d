import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type {
  BrowsedRecord,
  DecodedData,
  PartitionDetails,
  RecordData,
  TransactionOutcome,
} from '../../../api/api-types.ts';
import { asApiError, open } from '../../browser/api.ts';
import { fullPath } from '../../browser/base-path.ts';
import { copy } from '../../browser/clipboard.ts';
import { location, setQuery } from '../../browser/location.ts';
import { notify } from '../../browser/notices.ts';
import { useRecordSearch } from '../../browser/record-search.ts';
import { allowsChanges } from '../../browser/session.ts';
import { FoldingJson, PlainText } from '../../components/code.tsx';
import { Button } from '../../components/controls.tsx';
import { ErrorMessage, Loading, Message } from '../../components/messages.tsx';
import { Facts } from '../../components/page.tsx';
import { Name } from '../../components/text.tsx';
import { formatBytes, formatTimestamp } from '../../model/format.ts';
import { whyMissing } from '../../model/log-bounds.ts';
import { headerNumber } from '../../model/numeric-headers.ts';
import { hexDump, readableData, truncationNote } from '../../model/record-text.ts';
import { typeName } from '../../model/schema-text.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';
import { SubjectLink } from '../schemas/link.tsx';
import { decodersOf } from './query.ts';
import { neighbourOf, positionOf } from './record-table.tsx';
import { SendDialog } from './send.tsx';

interface DetailProps {
  readonly topic: string;
  readonly partitions: readonly PartitionDetails[];
  /** `PARTITION:OFFSET` */
  readonly position: string;
  /** The records in the list, whose values may be truncated. */
  readonly records: readonly BrowsedRecord[];
}

function isComplete({ key, value, headers }: BrowsedRecord): boolean {
  return ![key, value, ...headers.map((header) => header.value)].some(
    (data) => data?.isTruncated || data?.decoded?.isTruncated,
  );
}

/** Loads a single record with its full value. */
function useWholeRecord(topic: string, position: string, known: BrowsedRecord | undefined) {
  const [partition = '', offset = ''] = position.split(':');
  const query = { partition, from: `offset:${offset}`, limit: '1', ...decodersOf(location.value.query) };
  const search = useRecordSearch(topic, query, { isNeeded: known === undefined || !isComplete(known) });
  const { records, status, error } = search.state.value;
  return { record: records.find((record) => record.offset === offset) ?? known, status, error };
}

export function RecordDetail({ topic, partitions, position, records }: DetailProps) {
  const known = records.find((each) => positionOf(each) === position);
  const { record, status, error } = useWholeRecord(topic, position, known);
  const [partition, offset] = position.split(':');
  const [isSending, setSending] = useState(false);
  const panel = useRef<HTMLElement>(null);
  useEffect(() => void panel.current?.scrollTo(0, 0), [position]);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key === 'Escape' && document.querySelector('dialog[open]') === null) close();
    };
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
  useEffect(() => {
    const element = panel.current;
    // On small screens the panel covers the list.
    if (element !== null && getComputedStyle(element).position === 'fixed') element.focus();
  }, []);
  return (
    <aside ref={panel} tabIndex={-1} class="panel" aria-label="Record">
      <div class="panel-head">
        <h2>Record {offset}</h2>
        <StepButton icon="up" label="Previous record" to={neighbourOf(records, position, -1)} />
        <StepButton icon="down" label="Next record" to={neighbourOf(records, position, 1)} />
        <Button kind="plain" icon="close" label="Close" onClick={close} />
      </div>
      {error !== undefined && <ErrorMessage error={error} />}
      {record === undefined &&
        error === undefined &&
        (status === 'running' ? (
          <Loading />
        ) : (
          <p>
            {whyMissing(
              partitions.find((each) => String(each.partition) === partition),
              Number(offset),
            )}
          </p>
        ))}
      {record !== undefined && (
        <>
          <Parts key={position} topic={topic} record={record} />
          <div class="record-actions">
            <CopyButton
              class="button"
              label="Copy record"
              text={async () => (await open(fileUrl(topic, record, 'record'))).text()}
            />
            <a class="button" href={fullPath(fileUrl(topic, record, 'record'))} download="">
              Save record
            </a>
            {allowsChanges() && (
              <Button isDisabled={!isComplete(record)} onClick={() => setSending(true)}>
                Edit and send again
              </Button>
            )}
          </div>
        </>
      )}
      {isSending && (
        <SendDialog topic={topic} partitions={partitions.length} record={record} onClose={() => setSending(false)} />
      )}
    </aside>
  );
}

/** The focus goes to the record's row, unless the user is working elsewhere, such as in the search field. */
function close(): void {
  if (document.activeElement?.matches('body, main, .panel, .panel *')) {
    const row = document.getElementById(`record-${location.value.query['record']}`);
    (row ?? document.querySelector<HTMLElement>('.search-line input'))?.focus();
  }
  setQuery({ record: undefined });
}

function StepButton({ icon, label, to }: { icon: 'up' | 'down'; label: string; to: BrowsedRecord | undefined }) {
  const onClick = (): void => to && setQuery({ record: positionOf(to) });
  return <Button kind="plain" icon={icon} label={label} isDisabled={to === undefined} onClick={onClick} />;
}

/** The download URL for the whole record, or for the raw bytes of its key or value. */
function fileUrl(topic: string, { partition, offset }: BrowsedRecord, part: 'record' | 'key' | 'value'): string {
  const decoders = decodersOf(location.value.query);
  return buildUrl(['api', 'topics', topic, 'record'], { partition: String(partition), offset, part, ...decoders });
}

interface CopyButtonProps {
  readonly class: string;
  readonly label: string;
  /** Default: the label. */
  readonly children?: string;
  readonly text: () => Promise<string>;
}

function CopyButton({ class: className, label, children = label, text }: CopyButtonProps) {
  const onClick = async (): Promise<void> => {
    try {
      notify((await copy(await text())) ? 'Copied.' : 'The browser does not allow copying. Save it instead.');
    } catch (error) {
      notify(asApiError(error).message);
    }
  };
  return (
    <button type="button" class={className} aria-label={label} onClick={() => void onClick()}>
      {children}
    </button>
  );
}

const OUTCOMES: Readonly<Record<Exclude<TransactionOutcome, 'committed'>, string>> = {
  aborted: 'The transaction of this record was aborted. Consumers with read_committed never receive it.',
  pending:
    'The transaction of this record, or an earlier one, is still open. Consumers with read_committed wait for it to complete.',
};

function Parts({ topic, record }: { topic: string; record: BrowsedRecord }) {
  const { partition, offset, timestamp, key, value, headers, bytes, transaction } = record;
  return (
    <>
      {transaction !== null && transaction !== 'committed' && (
        <Message tone="warning">
          <p>{OUTCOMES[transaction]}</p>
        </Message>
      )}
      <Facts
        facts={[
          ['Time', record.exactTimestamp ?? formatTimestamp(timestamp)],
          ['Partition', partition],
          ['Offset', offset],
          ['Size', formatBytes(bytes)],
          ['Transaction', transaction ?? 'none'],
        ]}
      />
      <Data title="Key" data={key} url={fileUrl(topic, record, 'key')} />
      {headers.length > 0 && (
        <section class="data headers">
          <h3>Headers</h3>
          <Facts
            facts={headers.map(
              (header) =>
                [header.key, headerNumber(header) ?? <Content key={header.key} data={header.value} />] as const,
            )}
          />
        </section>
      )}
      <Data title="Value" data={value} url={fileUrl(topic, record, 'value')} />
    </>
  );
}

const KINDS: Readonly<Record<RecordData['kind'], string>> = { text: 'Text', json: 'JSON', binary: 'Binary' };

function Data({ title, data, url }: { title: string; data: RecordData | null; url: string }) {
  const [showsBytes, setShowsBytes] = useState(false);
  const name = title.toLowerCase();
  const isDecodable = typeof data?.decoded?.json === 'string';
  const isDecoded = isDecodable && !showsBytes;
  const shown = data !== null && isDecoded ? readableData(data) : data;
  return (
    <section class="data">
      <h3>
        {title}
        {data !== null && (
          <span class="quiet">
            {isDecoded ? typeName(data.decoded?.type ?? '') : KINDS[data.kind]}, {formatBytes(data.bytes)}
          </span>
        )}
        {isDecodable && (
          <button type="button" class="text-button" onClick={() => setShowsBytes(!showsBytes)}>
            {showsBytes ? 'Show decoded' : 'Show bytes'}
          </button>
        )}
        {shown !== null && !shown.isTruncated && (
          <CopyButton
            class="text-button"
            label={shown.kind === 'binary' ? `Copy base64 of ${name}` : `Copy ${name}`}
            text={async () => shown.text}
          >
            {shown.kind === 'binary' ? 'Copy base64' : 'Copy'}
          </CopyButton>
        )}
        {data !== null && (
          <a
            class="text-button"
            aria-label={`Save ${name}`}
            href={fullPath(isDecoded ? `${url}&decode=1` : url)}
            download=""
          >
            Save
          </a>
        )}
      </h3>
      {data?.decoded !== undefined && <SchemaOf decoded={data.decoded} />}
      {isDecoded && shown?.isTruncated ? (
        <>
          <p class="quiet">Truncated. Save the record to see all of it.</p>
          <Payload data={shown} />
        </>
      ) : (
        <Content data={shown} />
      )}
    </section>
  );
}

function SchemaOf({ decoded: { id, subject, version, message, reason } }: { decoded: DecodedData }) {
  return (
    <>
      {(id !== null || subject !== null) && (
        <p>
          {subject !== null && <SubjectLink subject={subject} version={version} />}{' '}
          <span class="quiet">
            {id !== null && `Id ${id}`} {message !== null && <Name>{message}</Name>}
          </span>
        </p>
      )}
      {reason !== null && (
        <Message tone="warning">
          <p>{visibleText(reason)}</p>
        </Message>
      )}
    </>
  );
}

function Content({ data }: { data: RecordData | null }) {
  if (data === null) return <span class="quiet">null</span>;
  const note = truncationNote(data);
  // The note comes first, because the end of a long value is scrolled out of view.
  return (
    <>
      {note !== undefined && <p class="quiet">{note}</p>}
      <Payload data={data} />
    </>
  );
}

function Payload({ data }: { data: RecordData }) {
  if (data.kind === 'binary') {
    return (
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
      <pre class="payload" tabIndex={0}>
        {hexDump(data.text)}
      </pre>
    );
  }
  return data.kind === 'text' || data.isTruncated ? (
    <PlainText text={data.text} />
  ) : (
    <FoldingJson key={data.text} json={data.text} />
  );
}
