/** Columns of the tables that show groups. */
import type { Column } from '../../components/table.tsx';
import { Badge, type Tone } from '../../components/text.tsx';
import { formatCount, formatDuration } from '../../model/format.ts';

interface GroupState {
  readonly state: string;
  readonly isStuck?: boolean;
}

export function StateBadge({ state, isStuck }: GroupState) {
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
  render: ({ state, isStuck }) => <StateBadge state={state} isStuck={isStuck} />,
};

export const LAG_COLUMN: Column<{ readonly lag: number | null }> = {
  id: 'lag',
  title: 'Lag',
  width: '7rem',
  isNumber: true,
  sortBy: ({ lag }) => lag,
  render: ({ lag }) => formatCount(lag),
};

export const LAG_TIME_COLUMN: Column<{ readonly lagSeconds: number | null }> = {
  id: 'time',
  title: 'Behind by',
  width: '7rem',
  isNumber: true,
  from: 'tablet',
  sortBy: ({ lagSeconds }) => lagSeconds,
  render: ({ lagSeconds }) => formatDuration(lagSeconds),
};
