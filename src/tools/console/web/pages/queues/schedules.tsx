import { useState } from 'preact/hooks';
import type { QueueSchedule, QueueTarget } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { AmountField } from '../../components/amount-field.tsx';
import { Button, Segments, TextArea, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { Toolbar } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Name } from '../../components/text.tsx';
import { parseAmount } from '../../model/amounts.ts';
import { formatExactDuration, formatZonedTime } from '../../model/format.ts';
import { type QueueDialogProps, queueUrl } from './settings.tsx';

const KINDS = [
  ['cron', 'Cron'],
  ['every', 'Interval'],
] as const;

export function Schedules({ target }: { target: QueueTarget }) {
  const list = useResource<QueueSchedule[]>(queueUrl(target, ['schedules']));
  const [isAdding, setAdding] = useState(false);
  const [removed, remove] = useState<string>();
  const columns: Column<QueueSchedule>[] = [
    { id: 'name', title: 'Schedule', render: ({ name }) => <Name>{name}</Name> },
    {
      id: 'when',
      title: 'When',
      render: ({ cron, timeZone, everyMs }) => (
        <Name>{everyMs === null ? `${cron} in ${timeZone}` : `every ${formatExactDuration(everyMs)}`}</Name>
      ),
    },
    {
      id: 'next',
      title: 'Next job',
      from: 'tablet',
      render: ({ nextAt, problem }) => problem ?? formatZonedTime(nextAt),
    },
    {
      id: 'remove',
      title: 'Action',
      width: '7rem',
      isForChanges: true,
      render: ({ name }) => <Button onClick={() => remove(name)}>Remove</Button>,
    },
  ];
  return (
    <>
      {allowsChanges() && (
        <Toolbar>
          <Button onClick={() => setAdding(true)}>New schedule</Button>
        </Toolbar>
      )}
      <Loaded resource={list}>
        {(rows) => (
          <Table
            label="Schedules"
            rows={rows}
            columns={columns}
            rowKey={({ name }) => name}
            empty={<Empty title="There are no schedules" />}
          />
        )}
      </Loaded>
      {isAdding && <ScheduleDialog target={target} onClose={() => setAdding(false)} />}
      {removed !== undefined && (
        <ChangeDialog
          title={`Remove schedule ${removed}`}
          action="Remove schedule"
          isDangerous
          command={commands.value.unschedule(target, removed)}
          change={{ method: 'DELETE', url: queueUrl(target, ['schedules']), body: { name: removed } }}
          done="Removed the schedule."
          onClose={() => remove(undefined)}
        />
      )}
    </>
  );
}

function ScheduleDialog({ target, onClose }: QueueDialogProps) {
  const [name, setName] = useState('');
  const [value, setValue] = useState('{}');
  const [kind, setKind] = useState<'cron' | 'every'>('cron');
  const [cron, setCron] = useState('0 8 * * *');
  const [timeZone, setTimeZone] = useState('UTC');
  const [period, setPeriod] = useState('1m');
  const everyMs = parseAmount('duration', period, 1).value;
  const body = kind === 'cron' ? { name, value, cron, timeZone } : { name, value, everyMs };
  return (
    <ChangeDialog
      title={`New schedule in ${target.topic}`}
      action="Save schedule"
      command={
        name === '' || (kind === 'every' && everyMs === undefined) ? undefined : commands.value.schedule(target, body)
      }
      change={{ method: 'POST', url: queueUrl(target, ['schedules']), body }}
      hasOwnTable
      done="Saved the schedule."
      onClose={onClose}
    >
      <TextField label="Name" hint="Also used as the job name." hasFocus value={name} onInput={setName} />
      <Segments label="Kind" value={kind} options={KINDS} onChange={setKind} />
      {kind === 'cron' ? (
        <>
          <TextField label="Expression" isRequired value={cron} onInput={setCron} />
          <TextField
            label="Time zone"
            isRequired
            options={Intl.supportedValuesOf('timeZone')}
            value={timeZone}
            onInput={setTimeZone}
          />
        </>
      ) : (
        <AmountField kind="duration" label="Every" min={1} value={period} onInput={setPeriod} />
      )}
      <TextArea label="Value" hint="JSON" value={value} onInput={setValue} />
    </ChangeDialog>
  );
}
