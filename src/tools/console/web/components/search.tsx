import { useEffect, useState } from 'preact/hooks';
import type { GroupSummary, TopicSummary } from '../../api/api-types.ts';
import { hasPage, navigate } from '../browser/location.ts';
import { useResource } from '../browser/resource.ts';
import { plural } from '../model/format.ts';
import { matchesFilter } from '../model/rows.ts';
import { buildUrl } from '../model/url.ts';
import { Dialog } from './dialog.tsx';
import { Icon } from './icon.tsx';
import { Link, Name } from './text.tsx';
import { useSeesAll } from './visibility.tsx';

interface Hit {
  readonly kind: 'Topic' | 'Group';
  readonly name: string;
  readonly href: string;
}

const MAX_HITS = 50;

/** Topics and groups whose names match. Names that begin with the text come first. */
function findHits(topics: readonly TopicSummary[], groups: readonly GroupSummary[], text: string): Hit[] {
  const all: Hit[] = [
    ...topics.map(({ name }) => ({ kind: 'Topic' as const, name, href: buildUrl(['topics', name]) })),
    ...groups.map(({ id }) => ({ kind: 'Group' as const, name: id, href: buildUrl(['groups', id]) })),
  ];
  const start = text.trim().toLowerCase();
  const isPrefixMatch = ({ name }: Hit): boolean => name.toLowerCase().startsWith(start);
  const found = all.filter(({ name, href }) => matchesFilter(name, text.trim()) && hasPage(href));
  return [...found.filter(isPrefixMatch), ...found.filter((hit) => !isPrefixMatch(hit))];
}

export function SearchDialog({ onClose }: { onClose: () => void }) {
  const topics = useResource<TopicSummary[]>('/api/topics', Number.POSITIVE_INFINITY).data;
  const groups = useResource<GroupSummary[]>('/api/groups', Number.POSITIVE_INFINITY).data;
  const [text, setText] = useState('');
  const [chosen, setChosen] = useState(0);
  const seesAll = useSeesAll('topics', 'groups');
  const found = findHits(topics ?? [], groups ?? [], text);
  const hits = found.slice(0, MAX_HITS);
  useEffect(() => {
    document.getElementById(`hit-${chosen}`)?.scrollIntoView({ block: 'nearest' });
  }, [chosen]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    if (step !== 0 && hits.length > 0) {
      event.preventDefault();
      setChosen((chosen + step + hits.length) % hits.length);
    }
    const hit = hits[chosen];
    if (event.key === 'Enter' && hit !== undefined) {
      event.preventDefault();
      onClose();
      navigate(hit.href);
    }
  };
  return (
    <Dialog label="Search topics and groups" onClose={onClose}>
      <div class="content finder">
        <div class="search-input">
          <Icon name="search" />
          <input
            class="input"
            type="text"
            role="combobox"
            aria-label="Search topics and groups"
            aria-expanded={hits.length > 0}
            aria-controls="hits"
            aria-activedescendant={hits.length > 0 ? `hit-${chosen}` : undefined}
            placeholder="Search topics and groups"
            spellcheck={false}
            autocomplete="off"
            value={text}
            onInput={(event) => {
              setText(event.currentTarget.value);
              setChosen(0);
            }}
            onKeyDown={onKeyDown}
          />
        </div>
        <Hits hits={hits} chosen={chosen} onClose={onClose} />
        <p class="quiet small" role="status">
          {topics === undefined && groups === undefined ? 'Loading' : summary(found.length, seesAll)}
        </p>
      </div>
    </Dialog>
  );
}

function summary(count: number, seesAll: boolean): string {
  if (count === 0) return `No matching topics or groups${seesAll ? '' : ' are visible to you'}.`;
  return count > MAX_HITS ? `The first ${MAX_HITS} of ${plural(count, 'name')}` : plural(count, 'name');
}

function Hits({ hits, chosen, onClose }: { hits: readonly Hit[]; chosen: number; onClose: () => void }) {
  return (
    <div class="hits" id="hits" role="listbox" aria-label="Topics and groups">
      {hits.map(({ kind, name, href }, index) => (
        <div
          key={href}
          id={`hit-${index}`}
          role="option"
          tabIndex={-1}
          aria-selected={index === chosen}
          class={index === chosen ? 'chosen' : undefined}
        >
          <Link href={href} onFollow={onClose}>
            <Name>{name}</Name>
            <span class="quiet">{kind}</span>
          </Link>
        </div>
      ))}
    </div>
  );
}
