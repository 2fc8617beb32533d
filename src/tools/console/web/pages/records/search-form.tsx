import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { formatSearchLine, parseSearchLine } from '../../../../inspect/search/search-line.ts';
import { setQuery } from '../../browser/location.ts';
import { Button, Check, type Option, Select } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import { PositionField } from '../../components/position-field.tsx';
import { formatZone } from '../../model/format.ts';
import type { Query } from '../../model/url.ts';
import { formatStart, type Start, startOf } from './query.ts';

interface SearchFormProps {
  readonly query: Query;
  readonly partitions: number;
  /** Called on every search, even if the query has not changed. */
  readonly onSearch: (line: string) => void;
  /** Reports whether the form has changes that the results do not reflect yet. */
  readonly onDraft: (isDraft: boolean) => void;
}

export function SearchForm({ query, partitions, onSearch, onDraft }: SearchFormProps) {
  const isLive = query['live'] === '1';
  const appliedStart = startOf(query['from']);
  const applied = formatSearchLine(query);
  const [line, setLine] = useState(applied);
  const [{ start, position }, setStart] = useState(appliedStart);
  // The URL can also change through links and browser history.
  useLayoutEffect(() => setLine(applied), [applied]);
  useLayoutEffect(() => setStart(appliedStart), [query['from']]);
  // A live view always begins at the end.
  useLayoutEffect(() => {
    if (isLive && query['from'] !== undefined) setQuery({ from: undefined });
  }, [isLive, query['from']]);
  const isDraft =
    (line !== applied && formatSearchLine(parseSearchLine(line)) !== applied) ||
    start !== appliedStart.start ||
    position !== appliedStart.position;
  useLayoutEffect(() => onDraft(isDraft), [isDraft]);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    // Do not autofocus on phones, where the keyboard would cover the records.
    if (query['record'] === undefined && !matchMedia('(pointer: coarse)').matches) input.current?.focus();
  }, []);
  const apply = (changes: Record<string, string | undefined>): void => {
    // A start without its position is dropped.
    const from = formatStart(start, position) ?? query['from'];
    const next = { from: from === 'newest' ? undefined : from, ...changes };
    setStart(startOf(next.from));
    setQuery({ ...parseSearchLine(line), ...next, record: undefined });
  };
  const search = (event: Event): void => {
    event.preventDefault();
    apply({});
    onSearch(line.trim());
  };
  const choose = (next: Start): void => {
    if (next === 'newest' || next === 'oldest') apply({ from: next });
    else setStart(next === appliedStart.start ? appliedStart : { start: next, position: '' });
  };
  return (
    <form class="search-line" onSubmit={search}>
      <div class="search-input">
        <Icon name="search" />
        <input
          ref={input}
          class="input"
          type="text"
          enterkeyhint="search"
          aria-label="Search records"
          placeholder="Text, or value.id == 7"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={line}
          onInput={(event) => setLine(event.currentTarget.value)}
        />
      </div>
      <Button type="submit">Search</Button>
      {!isLive && (
        <>
          <Select label="From" value={start} options={startOptions(query, partitions)} onChange={choose} />
          <PositionField kind={start} value={position} onInput={(to) => setStart({ start, position: to })} />
          {start === 'time' && <span class="quiet">{formatZone(Number(position) || Date.now())}</span>}
        </>
      )}
      <Select
        label="Partition"
        value={query['partition'] ?? ''}
        options={partitionOptions(partitions, query['partition'])}
        onChange={(partition) => apply({ partition })}
      />
      <Check
        label="Live"
        isChecked={isLive}
        onChange={(isOn) => apply({ live: isOn ? '1' : undefined, from: undefined })}
      />
    </form>
  );
}

/** A search lists its matches as it finds them, so they are only in order within each partition. */
function startOptions(query: Query, partitions: number): Option<Start>[] {
  const hasSeveral = query['partition'] ? query['partition'].includes(',') : partitions > 1;
  const scope = hasSeveral && formatSearchLine(query) !== '' ? ' per partition' : '';
  const { start, position } = startOf(query['from']);
  const cursor = position.startsWith('newest') ? 'Before given offsets' : 'From given offsets';
  return [
    ['newest', `Newest first${scope}`],
    ['oldest', `Oldest first${scope}`],
    ['time', 'From a time'],
    ['offset', 'From an offset'],
    ...(start === 'cursor' ? [['cursor', cursor] as const] : []),
  ];
}

/** A URL can name several partitions. */
function partitionOptions(count: number, chosen: string | undefined): (readonly [string, string])[] {
  return [
    ['', 'All partitions'],
    ...(chosen?.includes(',') ? [[chosen, `Partitions ${chosen}`] as const] : []),
    ...Array.from({ length: count }, (_, partition) => [String(partition), `Partition ${partition}`] as const),
  ];
}
