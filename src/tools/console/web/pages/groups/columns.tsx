/** Columns of the tables that show groups. */
import { type Column, numberColumn } from '../../components/table.tsx';
import { Badge, Name, type Tone } from '../../components/text.tsx';
import { formatCount, formatDuration } from '../../model/format.ts';

interface GroupState {
  readonly state: string;
  readonly isStuck?: boolean;
  readonly redriveOf?: string;
}

export function StateBadge({ state, isStuck, redriveOf }: GroupState) {
  if (redriveOf !== undefined) return <Badge tone="quiet">Managed by Sluice</Badge>;
  return isStuck ? <Badge tone="bad">Stuck</Badge> : <Badge tone={stateTone(state)}>{state}</Badge>;
}

function stateTone(state: string): Tone {
  if (state === 'Stable') return 'good';
  return state === 'Empty' || state === 'Dead' ? 'quiet' : 'warning';
}

export const STATE_COLUMN: Column<GroupState> = {
  id: 'state',
  title: 'State',
  width: '12rem',
  from: 'tablet',
  sortBy: ({ state, isStuck }) => (isStuck ? 'Stuck' : state),
  render: ({ state, isStuck, redriveOf }) => <StateBadge state={state} isStuck={isStuck} redriveOf={redriveOf} />,
};

const MAX_TOPIC_NAMES = 3;

/** Shows the first few topic names and a count of the rest. */
function Topics({ names }: { names: readonly string[] }) {
  const others = names.length - MAX_TOPIC_NAMES;
  return (
    <>
      <Name>{names.slice(0, MAX_TOPIC_NAMES).join(', ')}</Name>
      {others > 0 && <span class="quiet"> and {formatCount(others)} more</span>}
    </>
  );
}

export const TOPICS_COLUMN: Column<{ readonly topics: readonly string[] }> = {
  id: 'topics',
  title: 'Topics',
  from: 'desktop',
  sortBy: ({ topics }) => topics[0] ?? null,
  render: ({ topics }) => <Topics names={topics} />,
};

export const LAG_COLUMN = numberColumn('lag', 'Lag', { width: '7rem' }, formatCount);

export const LAG_TIME_COLUMN = numberColumn(
  'lagSeconds',
  'Behind by',
  { id: 'time', width: '7rem', from: 'tablet' },
  formatDuration,
);
