import { useState } from 'preact/hooks';
import type { QueueDetails, QueueTarget, RateLimit } from '../../../api/api-types.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { AmountField } from '../../components/amount-field.tsx';
import { Button, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { durationInput, parseAmount } from '../../model/amounts.ts';
import { buildUrl, type Query } from '../../model/url.ts';

export interface QueueDialogProps {
  readonly target: QueueTarget;
  readonly onClose: () => void;
}

/** Only a queue's leaders track jobs, so a plain share group has no job lists and no queue actions. */
export function isPlain({ queueTopics }: QueueDetails): boolean {
  return queueTopics.length === 0;
}

/** A queue's group usually reads a single topic with the same name. */
export function targetOf(queue: QueueDetails, wanted = queue.id): QueueTarget {
  const topics = queue.queueTopics;
  return { group: queue.id, topic: topics.includes(wanted) ? wanted : (topics[0] ?? queue.id) };
}

export function queueUrl({ group, topic }: QueueTarget, path: readonly string[], query: Partial<Query> = {}): string {
  return buildUrl(['api', 'queues', group, ...path], { ...query, topic });
}

export function numberIn(field: string): number | undefined {
  return field === '' ? undefined : Math.round(Number(field));
}

export function QueueSettings({ queue }: { queue: QueueDetails }) {
  const [open, setOpen] = useState<'pause' | 'resume' | 'limit'>();
  if (!allowsChanges()) return null;
  const target = targetOf(queue);
  const onClose = () => setOpen(undefined);
  return (
    <>
      <Button onClick={() => setOpen(queue.isPaused ? 'resume' : 'pause')}>
        {queue.isPaused ? 'Resume' : 'Pause'}
      </Button>
      <Button onClick={() => setOpen('limit')}>Rate limit</Button>
      {open === 'limit' && <LimitDialog target={target} current={queue.rateLimit} onClose={onClose} />}
      {(open === 'pause' || open === 'resume') && (
        <ChangeDialog
          title={`${open === 'pause' ? 'Pause' : 'Resume'} ${queue.id}`}
          action={open === 'pause' ? 'Pause queue' : 'Resume queue'}
          command={commands.value.pauseQueue(target, open)}
          change={{ method: 'POST', url: queueUrl(target, [open]) }}
          done={open === 'pause' ? 'Paused the queue.' : 'Resumed the queue.'}
          onClose={onClose}
        />
      )}
    </>
  );
}

function LimitDialog({ target, current, onClose }: QueueDialogProps & { current: RateLimit | null }) {
  const [max, setMax] = useState(`${current?.max ?? ''}`);
  const [period, setPeriod] = useState(durationInput(current?.perMs ?? 1000));
  const perMs = parseAmount('duration', period, 1).value;
  const body = max === '' ? {} : { rateLimit: { max: Number(max), perMs: Number(perMs) } };
  return (
    <ChangeDialog
      title={`Rate limit of ${target.group}`}
      action={max === '' ? 'Remove limit' : 'Set limit'}
      command={max !== '' && perMs === undefined ? undefined : commands.value.limitQueue(target, body)}
      change={{ method: 'POST', url: queueUrl(target, ['limit']), body }}
      done="Changed the rate limit."
      onClose={onClose}
    >
      <TextField
        label="Max jobs"
        hint="Empty for no limit."
        type="number"
        min={1}
        hasFocus
        value={max}
        onInput={setMax}
      />
      <AmountField kind="duration" label="Within" min={1} value={period} onInput={setPeriod} />
    </ChangeDialog>
  );
}

export function CreateQueue() {
  const [isOpen, setOpen] = useState(false);
  if (!allowsChanges()) return null;
  return (
    <>
      <Button kind="primary" onClick={() => setOpen(true)}>
        New queue
      </Button>
      {isOpen && <CreateDialog onClose={() => setOpen(false)} />}
    </>
  );
}

function CreateDialog({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('');
  const [attempts, setAttempts] = useState('');
  const body = { name, partitions: numberIn(partitions), attempts: numberIn(attempts) };
  return (
    <ChangeDialog
      title="New queue"
      action="Create queue"
      command={name === '' ? undefined : commands.value.createQueue(body)}
      change={{ method: 'POST', url: '/api/queues', body }}
      hasOwnTable
      done="The queue is ready."
      onClose={onClose}
    >
      <TextField label="Name" hasFocus value={name} onInput={setName} />
      <TextField label="Partitions" type="number" min={1} placeholder="1" value={partitions} onInput={setPartitions} />
      <TextField label="Attempts" type="number" min={1} placeholder="5" value={attempts} onInput={setAttempts} />
    </ChangeDialog>
  );
}
