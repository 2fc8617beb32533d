import { useLayoutEffect, useState } from 'preact/hooks';
import { setQuery } from '../../browser/location.ts';
import { Button, Check, Select, TextField } from '../../components/controls.tsx';
import { PositionField } from '../../components/position-field.tsx';
import type { Query } from '../../model/url.ts';
import { formatStart, type Start, startOf } from './query.ts';

interface FiltersProps {
  readonly query: Query;
  readonly partitions: number;
}

const STARTS = [
  ['newest', 'Newest'],
  ['oldest', 'Oldest'],
  ['time', 'Time'],
  ['offset', 'Offset'],
] as const;

/** The label, the parameter of the URL, and its value while the box is checked. */
const SWITCHES = [
  ['Live', 'live', '1'],
  ['Exact key', 'keyMatch', 'exact'],
  ['Ignore case', 'case', 'ignore'],
  ['Hide aborted records', 'aborted', 'hide'],
] as const;

/** Choices apply at once, texts when the user presses Enter or Search. */
export function Filters({ query, partitions }: FiltersProps) {
  const applied = {
    key: query['key'] ?? '',
    value: query['value'] ?? '',
    header: query['header'] ?? '',
    filter: query['filter'] ?? '',
  };
  const [texts, setTexts] = useState(applied);
  const [{ start, position }, setStart] = useState(() => startOf(query['from']));
  // Links and the browser's history change the URL too.
  useLayoutEffect(() => setTexts(applied), Object.values(applied));
  useLayoutEffect(() => setStart(startOf(query['from'])), [query['from']]);
  const search = (event: Event): void => {
    event.preventDefault();
    setQuery({ ...texts, from: formatStart(start, position), record: undefined });
  };
  const choose = (next: Start): void => {
    setStart({ start: next, position: '' });
    if (next === 'newest' || next === 'oldest') setQuery({ from: next, record: undefined });
  };
  return (
    <form class="filters" onSubmit={search}>
      {query['live'] !== '1' && (
        <>
          <Select label="From" value={start} options={STARTS} onChange={choose} />
          <PositionField kind={start} value={position} onInput={(to) => setStart({ start, position: to })} />
        </>
      )}
      <Select
        label="Partition"
        value={query['partition'] ?? ''}
        options={[
          ['', 'All'],
          ...Array.from({ length: partitions }, (_, partition) => [String(partition), String(partition)] as const),
        ]}
        onChange={(partition) => setQuery({ partition, record: undefined })}
      />
      <TextField
        label={query['keyMatch'] === 'exact' ? 'Key is' : 'Key contains'}
        value={texts.key}
        onInput={(key) => setTexts({ ...texts, key })}
      />
      <TextField label="Value contains" value={texts.value} onInput={(value) => setTexts({ ...texts, value })} />
      <TextField
        label="Header contains"
        placeholder="name or name=text"
        value={texts.header}
        onInput={(header) => setTexts({ ...texts, header })}
      />
      <Button type="submit">Search</Button>
      <div class="expression">
        <TextField
          label="Filter on fields"
          placeholder="value.orderId == 4711 && value.country in ['DE', 'FR']"
          value={texts.filter}
          onInput={(filter) => setTexts({ ...texts, filter })}
        />
      </div>
      <div class="switches">
        {SWITCHES.map(([label, name, on]) => (
          <Check
            key={name}
            label={label}
            isChecked={query[name] === on}
            onChange={(isOn) => setQuery({ ...texts, [name]: isOn ? on : undefined, record: undefined })}
          />
        ))}
      </div>
    </form>
  );
}
