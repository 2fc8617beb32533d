import type { MirrorProgress } from '../../../api/api-types.ts';
import { type Column, fieldColumn, numberColumn } from '../../components/table.tsx';
import { Badge, type Tone } from '../../components/text.tsx';
import { formatCount, formatDuration } from '../../model/format.ts';

const TONES: Readonly<Record<string, Tone>> = {
  mirroring: 'good',
  waiting: 'warning',
  paused: 'warning',
  failed: 'bad',
};

export function MirrorState({ state }: { state: string }) {
  return <Badge tone={TONES[state] ?? 'quiet'}>{state}</Badge>;
}

export const PROGRESS_COLUMNS: readonly Column<MirrorProgress>[] = [
  fieldColumn('state', 'State', { width: '7rem' }, ({ state }) => <MirrorState state={state} />),
  numberColumn('lagRecords', 'Lag', { width: '8rem', from: 'tablet' }, formatCount),
  numberColumn('lagSeconds', 'Behind', { width: '6rem' }, formatDuration),
];
