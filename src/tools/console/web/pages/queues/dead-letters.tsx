import { useState } from 'preact/hooks';
import { readableJson } from '../../../../inspect/record-text/json-escapes.ts';
import type {
  DeadLetters,
  DecodedData,
  QueueDetails,
  RedriveRequest,
  RedriveResponse,
} from '../../../api/api-types.ts';
import { ApiError } from '../../browser/api.ts';
import { type Change, sendChange } from '../../browser/plan.ts';
import { reloadAll } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Link, Name, Tag } from '../../components/text.tsx';
import { formatCount, plural, UNKNOWN } from '../../model/format.ts';
import { buildUrl, recordUrl } from '../../model/url.ts';

/** Each refresh reads records. */
export const DEAD_LETTERS_REFRESH_MS = 12_000;

export function RedriveAll({ queue: { id, dead } }: { queue: QueueDetails }) {
  const [isOpen, setOpen] = useState(false);
  if (!allowsChanges()) return null;
  return (
    <>
      {(dead ?? 0) > 0 && <Button onClick={() => setOpen(true)}>Retry all dead jobs</Button>}
      {isOpen && <RedriveDialog id={id} body={{}} onClose={() => setOpen(false)} />}
    </>
  );
}

export function RedriveDialog({ id, body, onClose }: { id: string; body: RedriveRequest; onClose: () => void }) {
  const change = { method: 'POST', url: buildUrl(['api', 'queues', id, 'redrive']), body } as const;
  const isQueue = body.topic === undefined;
  const titleOfAll = isQueue ? `Retry all dead jobs of ${id}` : `Redrive all dead letters of ${id}`;
  const send = async (confirmed: Change): Promise<number> => {
    const { sent, skippedCount, skipped } = await sendChange<RedriveResponse>(confirmed);
    if (skippedCount === 0) return sent;
    await reloadAll();
    const { partition, offset, reason } = skipped[0]!;
    const message = `${formatCount(sent)} sent, ${formatCount(skippedCount)} not sent. ${partition}:${offset}: ${reason}.`;
    throw new ApiError(
      400,
      'SKIPPED',
      message,
      `They remain in the dead-letter topic. Those with a refused destination stay pending until you run "sluice groups redrive --skip". Select "Include handled ${isQueue ? 'jobs' : 'records'}" to see the others.`,
    );
  };
  return (
    <ChangeDialog
      title={body.records === undefined ? titleOfAll : 'Send this dead letter again'}
      action="Send again"
      command={commands.value.redrive(id, body)}
      change={change}
      onApply={send}
      done={(sent) => `Sent ${plural(sent, 'dead letter')} again.`}
      onClose={onClose}
    />
  );
}

/** A dead letter without a copy links to its original. */
export function shownCopy(letter: DeadLetters['letters'][number]) {
  if ((letter.content ?? 'copied') === 'copied') return shownValue(letter);
  const [partition, offset] = letter.deadAt.split('-');
  return (
    <>
      <Link href={recordUrl(letter.jobTopic, Number(partition), offset!)}>Show the original</Link>{' '}
      <span class="quiet">Value not copied: {letter.content}</span>
    </>
  );
}

export function shownValue({ value, decodedValue }: { value: string | null; decodedValue?: DecodedData }) {
  return (
    <>
      {decodedValue?.json === null && <Tag>Not decoded</Tag>}{' '}
      <Name>{readableJson(decodedValue?.json ?? value ?? UNKNOWN)}</Name>
    </>
  );
}
