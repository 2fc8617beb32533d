import { useEffect, useState } from 'preact/hooks';
import type { GroupDetails, OffsetReset, ResetOffsetsRequest } from '../../../api/api-types.ts';
import { ApiError, asApiError, request } from '../../browser/api.ts';
import { commands } from '../../browser/session.ts';
import { Select, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { ErrorMessage, Loading } from '../../components/messages.tsx';
import { PositionField } from '../../components/position-field.tsx';
import { plural } from '../../model/format.ts';
import { formatNumbers, parseNumbers } from '../../model/partitions.ts';
import { buildUrl } from '../../model/url.ts';
import { RedriveWarning } from './redrive.tsx';
import { ResetPreview } from './reset-preview.tsx';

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

interface Preview {
  /** The reset, as JSON, that the offsets belong to. */
  readonly reset: string;
  readonly offsets?: readonly OffsetReset[];
  readonly error?: ApiError;
}

const TYPING_PAUSE_MS = 250;

function postReset(group: string, reset: Reset, dryRun: boolean): Promise<OffsetReset[]> {
  return request(buildUrl(['api', 'groups', group, 'offsets']), { method: 'POST', body: { ...reset, dryRun } });
}

/** What the reset would change. The last preview stays until the next one has arrived. */
function usePreview(group: string, reset: Reset | undefined): Preview | undefined {
  const [preview, setPreview] = useState<Preview>();
  const text = reset && JSON.stringify(reset);
  useEffect(() => {
    if (reset === undefined || text === undefined) return;
    let isCurrent = true;
    const show = (next: Omit<Preview, 'reset'>): void => {
      if (isCurrent) setPreview({ reset: text, ...next });
    };
    const load = (): void => {
      postReset(group, reset, true).then(
        (offsets) => show({ offsets }),
        (error) => show({ error: asApiError(error) }),
      );
    };
    const timer = setTimeout(load, preview === undefined ? 0 : TYPING_PAUSE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [group, text]);
  return preview;
}

export function ResetDialog({ group, onClose }: { group: GroupDetails; onClose: () => void }) {
  const [draft, setDraft] = useState<Draft>({ target: 'earliest', position: '', topic: '', partitions: '' });
  const reset = resetOf(draft, group);
  const preview = usePreview(group.id, reset);
  const apply = (): Promise<OffsetReset[]> => {
    if (reset === undefined || preview?.reset !== JSON.stringify(reset)) {
      throw new ApiError(0, 'PREVIEW_OUTDATED', 'The preview was not complete yet. Check it, then reset the offsets.');
    }
    return postReset(group.id, reset, false);
  };
  const isPossible = reset !== undefined && preview !== undefined && preview.error === undefined;
  return (
    <ChangeDialog
      title={`Reset offsets of ${group.id}`}
      action="Reset offsets"
      command={isPossible ? commands.value.resetOffsets(group.id, reset) : undefined}
      isWide
      isDangerous={group.redriveOf !== undefined}
      onApply={async () => apply()}
      done={(offsets) => `The offsets of ${plural(offsets.length, 'partition')} are reset.`}
      onClose={onClose}
    >
      <RedriveWarning group={group} />
      <ResetFields group={group} draft={draft} onChange={(change) => setDraft({ ...draft, ...change })} />
      {reset !== undefined && preview === undefined && <Loading>Loading the preview</Loading>}
      {preview?.error !== undefined && <ErrorMessage error={preview.error} />}
      {preview?.offsets !== undefined && <ResetPreview offsets={preview.offsets} />}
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
            ['shift', 'A number of records further'],
          ]}
          onChange={(value) => onChange({ target: value, position: '' })}
        />
        <PositionField kind={target} value={draft.position} onInput={(position) => onChange({ position })} />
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
            fault={isKnown ? undefined : `The group has the partitions ${formatNumbers(known)}.`}
          />
        )}
      </div>
    </>
  );
}
