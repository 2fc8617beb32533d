import { useState } from 'preact/hooks';
import type { AddJobResponse, JobList, QueueTarget } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { AmountField } from '../../components/amount-field.tsx';
import { Button, Check, SearchInput, Select, TextArea, TextField } from '../../components/controls.tsx';
import { ChangeDialog, CopyBox } from '../../components/dialog.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { Toolbar } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Link, Name, Tag } from '../../components/text.tsx';
import { parseAmount } from '../../model/amounts.ts';
import { formatTime, UNKNOWN } from '../../model/format.ts';
import { recordUrl } from '../../model/url.ts';
import { numberIn, type QueueDialogProps, queueUrl } from './settings.tsx';

type Job = JobList['jobs'][number];

const STATES = [
  ['waiting', 'Waiting'],
  ['running', 'Running'],
  ['retrying', 'Retrying'],
  ['delayed', 'Delayed'],
  ['done', 'Done'],
  ['dead', 'Dead'],
  ['cancelled', 'Cancelled'],
] as const;

export function Jobs({ target }: { target: QueueTarget }) {
  const { state = 'waiting', job, cursor } = location.value.query;
  const list = useResource<JobList>(queueUrl(target, ['jobs'], { state, job, cursor }));
  const [isAdding, setAdding] = useState(false);
  const [cancelled, cancel] = useState<string>();
  return (
    <>
      <Toolbar>
        <Select<string>
          label="State"
          value={state}
          options={STATES}
          onChange={(value) => setQuery({ state: value, job: undefined, cursor: undefined })}
        />
        <SearchInput label="Find by ID" value={job ?? ''} onInput={(value) => setQuery({ job: value })} />
        {allowsChanges() && <Button onClick={() => setAdding(true)}>New job</Button>}
      </Toolbar>
      <Loaded resource={list}>
        {({ jobs, cursor: next }) => (
          <>
            <Table
              label="Jobs"
              rows={jobs}
              columns={columnsOf(target, cancel)}
              rowKey={({ partition, offset }) => `${partition}-${offset}`}
              empty={<Empty title={job ? 'No job has this ID' : 'No job is in this state'} />}
            />
            {job && jobs[0]?.result && <CopyBox label="Result" text={jobs[0].result} />}
            <Toolbar>
              {cursor && <Button onClick={() => setQuery({ cursor: undefined })}>First page</Button>}
              {next !== null && <Button onClick={() => setQuery({ cursor: next })}>Next page</Button>}
            </Toolbar>
          </>
        )}
      </Loaded>
      {isAdding && <AddDialog target={target} onClose={() => setAdding(false)} />}
      {cancelled !== undefined && (
        <ChangeDialog
          title={`Cancel job ${cancelled}`}
          action="Cancel job"
          isDangerous
          command={commands.value.cancelJob(target, cancelled)}
          onApply={() => request(queueUrl(target, ['jobs', cancelled]), { method: 'DELETE' })}
          done="Cancelled the job."
          onClose={() => cancel(undefined)}
        >
          <p>No group gets the job any more. If it is running, its signal fires.</p>
        </ChangeDialog>
      )}
    </>
  );
}

function columnsOf({ topic }: QueueTarget, cancel: (id: string) => void): Column<Job>[] {
  return [
    {
      id: 'id',
      title: 'ID',
      render: ({ id, partition, offset }) => (
        <Link href={recordUrl(topic, partition, offset)}>
          <Name>{id}</Name>
        </Link>
      ),
    },
    { id: 'name', title: 'Name', from: 'tablet', render: ({ name }) => <Name>{name ?? UNKNOWN}</Name> },
    {
      id: 'priority',
      title: 'Priority',
      width: '5.5rem',
      isNumber: true,
      from: 'desktop',
      render: ({ priority }) => priority,
    },
    {
      id: 'attempts',
      title: 'Attempts',
      width: '6rem',
      isNumber: true,
      from: 'desktop',
      render: ({ attempts }) => attempts,
    },
    { id: 'time', title: 'Time', width: '10rem', from: 'desktop', wraps: true, render: timeOf },
    {
      id: 'state',
      title: 'State',
      wraps: true,
      render: (job) => (
        <>
          <Tag>{job.state}</Tag> <Name>{detailOf(job) ?? ''}</Name>
        </>
      ),
    },
    {
      id: 'value',
      title: 'Value',
      width: '17%',
      from: 'tablet',
      render: ({ value }) => <Name>{value ?? UNKNOWN}</Name>,
    },
    {
      id: 'cancel',
      title: 'Action',
      width: '6.5rem',
      isForChanges: true,
      render: ({ id, finishedAt }) => finishedAt === null && <Button onClick={() => cancel(id)}>Cancel</Button>,
    },
  ];
}

function detailOf({ state, result, progress, reason }: Job): string | null {
  if (state === 'done') return result;
  return state === 'running' ? progress : reason;
}

function timeOf({ addedAt, dueAt, finishedAt }: Job): string {
  if (finishedAt !== null) return `Ended ${formatTime(finishedAt)}`;
  if (dueAt !== null) return `Due ${formatTime(dueAt)}`;
  return addedAt === null ? UNKNOWN : `Added ${formatTime(addedAt)}`;
}

function AddDialog({ target, onClose }: QueueDialogProps) {
  const [value, setValue] = useState('');
  const [raw, setRaw] = useState(false);
  const [id, setId] = useState('');
  const [name, setName] = useState('');
  const [priority, setPriority] = useState('');
  const [delay, setDelay] = useState('');
  const { value: delayMs, fault } = parseAmount('duration', delay);
  const body = {
    value,
    raw,
    id: id || undefined,
    name: name || undefined,
    priority: numberIn(priority),
    delayMs,
  };
  return (
    <ChangeDialog
      title={`New job in ${target.topic}`}
      action="Add job"
      command={value === '' || fault !== undefined ? undefined : commands.value.addJob(target, body)}
      onApply={() => request<AddJobResponse>(queueUrl(target, ['jobs']), { method: 'POST', body })}
      done={({ isDuplicate }) => (isDuplicate ? 'Added nothing, because a job has this ID.' : 'Added the job.')}
      onClose={onClose}
    >
      <TextArea label="Value" value={value} onInput={setValue} />
      <Check label="Raw text, not JSON" isChecked={raw} onChange={setRaw} />
      <TextField label="ID" hint="Optional. It prevents duplicates." value={id} onInput={setId} />
      <TextField label="Name" hint="Optional. It chooses the handler." value={name} onInput={setName} />
      <TextField
        label="Priority"
        hint="From 1 (first) to 10."
        type="number"
        min={1}
        placeholder="5"
        value={priority}
        onInput={setPriority}
      />
      <AmountField kind="duration" label="Delay" placeholder="Such as 10m" value={delay} onInput={setDelay} />
    </ChangeDialog>
  );
}
