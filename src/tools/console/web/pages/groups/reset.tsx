import { useState } from 'preact/hooks';
import type { GroupDetails, OffsetReset, ResetOffsetsRequest } from '../../../api/api-types.ts';
import { commands } from '../../browser/session.ts';
import { Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { PositionField } from '../../components/position-field.tsx';
import { plural } from '../../model/format.ts';
import { formatNumbers, parseNumbers } from '../../model/partitions.ts';
import { buildUrl } from '../../model/url.ts';

/** What the user has entered. */
interface Draft {
  readonly target: 'earliest' | 'latest' | 'time' | 'offset' | 'shift';
  /** A time in milliseconds, an offset, or a number of records. */
  readonly position: string;
  /** Empty for all topics of the group. */
  readonly topic: string;
  /** Empty for all partitions of the topic. */
  readonly partitions: string;
}

type Reset = Omit<ResetOffsetsRequest, 'dryRun'>;

/** Returns undefined until the draft is complete. */
function resetOf({ target, position, topic, partitions }: Draft, group: GroupDetails): Reset | undefined {
  const needsPosition = target !== 'earliest' && target !== 'latest';
  if (needsPosition && !(target === 'shift' ? /^-?\d+$/ : /^\d+$/).test(position)) return undefined;
  const to = needsPosition ? `${target}:${position}` : target;
  if (topic === '') return { to, topics: group.topics.map((name) => ({ topic: name })) };
  if (partitions.trim() === '') return { to, topics: [{ topic }] };
  const numbers = parseNumbers(partitions, partitionsOf(group, topic));
  return numbers && { to, topics: [{ topic, partitions: numbers }] };
}

function partitionsOf({ partitionList }: GroupDetails, topic: string): number[] {
  return partitionList.filter((each) => each.topic === topic).map(({ partition }) => partition);
}

export function ResetDialog({ group, onClose }: { group: GroupDetails; onClose: () => void }) {
  const [draft, setDraft] = useState<Draft>({ target: 'earliest', position: '', topic: '', partitions: '' });
  const reset = resetOf(draft, group);
  return (
    <ChangeDialog
      title={`Reset offsets of ${group.id}`}
      action="Reset offsets"
      command={reset && commands.value.resetOffsets(group.id, reset)}
      isWide
      change={{
        method: 'POST',
        url: buildUrl(['api', 'groups', group.id, 'offsets']),
        body: { ...reset, dryRun: false },
      }}
      done={(offsets: OffsetReset[]) => `Reset the offsets of ${plural(offsets.length, 'partition')}.`}
      onClose={onClose}
    >
      <ResetFields group={group} draft={draft} onChange={(change) => setDraft({ ...draft, ...change })} />
    </ChangeDialog>
  );
}

interface ResetFieldsProps {
  readonly group: GroupDetails;
  readonly draft: Draft;
  readonly onChange: (change: Partial<Draft>) => void;
}

function ResetFields({ group, draft, onChange }: ResetFieldsProps) {
  const { target, topic, partitions } = draft;
  const known = partitionsOf(group, topic);
  const isKnown = partitions.trim() === '' || parseNumbers(partitions, known) !== undefined;
  return (
    <>
      <div class="form-row">
        <Select
          label="Continue at"
          value={target}
          options={[
            ['earliest', 'The oldest record'],
            ['latest', 'The end, skipping all records'],
            ['time', 'A time'],
            ['offset', 'An offset'],
            ['shift', 'A relative offset'],
          ]}
          onChange={(value) => onChange({ target: value, position: '' })}
        />
        <PositionField kind={target} value={draft.position} onInput={(position) => onChange({ position })} showsZone />
      </div>
      <div class="form-row">
        <Select
          label="Topic"
          value={topic}
          options={[['', 'All topics of the group'], ...group.topics.map((name) => [name, name] as const)]}
          onChange={(value) => onChange({ topic: value, partitions: '' })}
        />
        {topic !== '' && (
          <TextField
            label="Partitions"
            placeholder="All"
            value={partitions}
            onInput={(text) => onChange({ partitions: text })}
            fault={isKnown ? undefined : `Valid partitions: ${formatNumbers(known)}.`}
          />
        )}
      </div>
    </>
  );
}
