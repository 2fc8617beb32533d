import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { plainName } from '../../../../inspect/search/field-names.ts';
import type { BrowsedRecord, ChosenDecoder } from '../../../api/api-types.ts';
import { setQuery } from '../../browser/location.ts';
import { commands } from '../../browser/session.ts';
import { Button, Check, type Option, Select } from '../../components/controls.tsx';
import { CopyBox } from '../../components/dialog.tsx';
import { Name } from '../../components/text.tsx';
import { fieldNames } from '../../model/record-fields.ts';
import type { Query } from '../../model/url.ts';
import { useTopicSchemas } from '../topics/schemas.tsx';
import { chosenColumns, MAX_COLUMNS } from './record-table.tsx';

interface ViewOptionsProps {
  readonly topic: string;
  readonly query: Query;
  readonly records: readonly BrowsedRecord[];
}

/** Less common view options. Each button shows how many of its options are active. */
export function ViewOptions({ topic, query, records }: ViewOptionsProps) {
  const countSet = (...names: string[]): number => names.filter((name) => query[name]).length;
  return (
    <div class="view-options end">
      <Popover label="Columns" count={chosenColumns(query).length}>
        <ColumnChoice query={query} records={records} />
      </Popover>
      <Popover label="Decode" count={countSet('keyDecoder', 'valueDecoder')}>
        <DecoderChoice label="Key as" name="keyDecoder" query={query} />
        <DecoderChoice label="Value as" name="valueDecoder" query={query} />
      </Popover>
      <Popover label="Options" count={countSet('case', 'aborted')}>
        <SearchOptions topic={topic} query={query} />
      </Popover>
    </div>
  );
}

function Popover({ label, count, children }: { label: string; count: number; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  const element = useRef<HTMLDivElement>(null);
  // `useEffect` runs after the next frame, so it would miss a key that is pressed sooner.
  useLayoutEffect(() => {
    if (!isOpen) return;
    const closeIfOutside = (event: Event): void => {
      if (!element.current?.contains(event.target as Node)) setOpen(false);
    };
    const closeOnEscape = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape') return;
      // Do not let Escape also close the open record.
      event.stopPropagation();
      setOpen(false);
      element.current?.querySelector('button')?.focus();
    };
    const listening = new AbortController();
    const { signal } = listening;
    document.addEventListener('pointerdown', closeIfOutside, { signal });
    document.addEventListener('keyup', closeIfOutside, { signal });
    document.addEventListener('keydown', closeOnEscape, { signal });
    return () => listening.abort();
  }, [isOpen]);
  return (
    <div ref={element}>
      <Button kind="plain" isExpanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {count === 0 ? label : `${label} (${count})`}
      </Button>
      {isOpen && <div class="popover">{children}</div>}
    </div>
  );
}

function ColumnChoice({ query, records }: Omit<ViewOptionsProps, 'topic'>) {
  const chosen = chosenColumns(query);
  const names = [...new Set([...fieldNames(records), ...chosen])];
  if (names.length === 0) return <p class="quiet">These records have no fields. Binary records may need a decoder.</p>;
  const choose = (name: string, isOn: boolean): void => {
    const columns = isOn ? [...chosen, name].slice(-MAX_COLUMNS) : chosen.filter((each) => each !== name);
    setQuery({ columns: columns.join(',') });
  };
  return (
    <div>
      <p class="quiet">Up to {MAX_COLUMNS} fields to show instead of the value</p>
      {names.map((name) => (
        <Check
          key={name}
          label={<Name>{plainName(name)}</Name>}
          isChecked={chosen.includes(name)}
          onChange={(isOn) => choose(name, isOn)}
        />
      ))}
    </div>
  );
}

const DECODERS: readonly Option<ChosenDecoder | ''>[] = [
  ['', 'Text, JSON or its schema'],
  ['long', 'Long or int'],
  ['uuid', 'UUID'],
  ['raw_protobuf', 'Protobuf without a schema'],
];

function DecoderChoice({ label, name, query }: { label: string; name: string; query: Query }) {
  return (
    <Select label={label} value={query[name] ?? ''} options={DECODERS} onChange={(to) => setQuery({ [name]: to })} />
  );
}

/** Each entry is a label, a query parameter, and the parameter's value when checked. */
const SWITCHES = [
  ['Ignore case', 'case', 'ignore'],
  ['Hide aborted records', 'aborted', 'hide'],
] as const;

const EXAMPLES = [
  ['red lamp', 'anywhere in the record'],
  ['key:ann  value:lamp', 'in the key or the value'],
  ['key=ann-7', 'the whole key'],
  ['header:trace=7', 'exactly this header'],
  ['value.total > 20', 'a condition on fields'],
] as const;

function SearchOptions({ topic, query }: Omit<ViewOptionsProps, 'records'>) {
  const schemas = useTopicSchemas(topic).data;
  // The CLI does not support these decoders.
  const hasCommand = query['filter'] && !query['keyDecoder'] && !query['valueDecoder'];
  return (
    <>
      <div>
        {SWITCHES.map(([label, name, on]) => (
          <Check
            key={name}
            label={label}
            isChecked={query[name] === on}
            onChange={(isOn) => setQuery({ [name]: isOn ? on : undefined, record: undefined })}
          />
        ))}
      </div>
      <dl class="examples" aria-label="Examples of searches">
        {EXAMPLES.map(([example, meaning]) => (
          <>
            <dt class="mono">{example}</dt>
            <dd class="quiet">{meaning}</dd>
          </>
        ))}
      </dl>
      {hasCommand && (
        <CopyBox label="Command with this filter" text={commands.value.filterRecords(topic, query, schemas)} />
      )}
    </>
  );
}
