/** Retry, Run now and Cancel, for one job or a selection. */
import { useState } from 'preact/hooks';
import type { ChangeJobsResponse, QueueTarget } from '../../../api/api-types.ts';
import { ApiError } from '../../browser/api.ts';
import { type Change, sendChange } from '../../browser/plan.ts';
import { reloadAll } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { plural } from '../../model/format.ts';
import { JOB_STATES, type JobAction } from '../../model/jobs.ts';
import { queueUrl } from './settings.tsx';

const ACTIONS = {
  retry: {
    button: 'Retry',
    title: (jobs: string) => `Retry ${jobs}`,
    done: 'Retried',
  },
  runNow: {
    button: 'Run now',
    title: (jobs: string) => `Run ${jobs} now`,
    done: 'Skipped the delay for',
  },
  cancel: {
    button: 'Cancel',
    title: (jobs: string) => `Cancel ${jobs}`,
    done: 'Cancelled',
  },
} as const;
const MAX_SHOWN_PROBLEMS = 3;

interface ChosenJob {
  readonly id: string;
  readonly position: string;
}

interface JobActionsProps {
  readonly target: QueueTarget;
  readonly state: string;
  readonly jobs: readonly ChosenJob[];
  readonly onChanged?: () => void;
}

export function JobActions({ target, state, jobs, onChanged }: JobActionsProps) {
  // The dialog keeps its jobs while the page refreshes.
  const [open, setOpen] = useState<{ action: JobAction; jobs: readonly ChosenJob[] }>();
  if (!allowsChanges()) return null;
  return (
    <>
      {JOB_STATES.get(state)?.actions.map((action) => (
        <Button
          key={action}
          kind={action === 'cancel' ? 'normal' : 'primary'}
          isDisabled={jobs.length === 0}
          onClick={() => setOpen({ action, jobs: jobs.filter(isFirstWithId) })}
        >
          {ACTIONS[action].button}
        </Button>
      ))}
      {open && <ActionDialog target={target} {...open} onChanged={onChanged} onClose={() => setOpen(undefined)} />}
    </>
  );
}

/** Only one job per id should be unfinished at a time, so act on the first and leave the others in the list. */
function isFirstWithId({ id }: ChosenJob, at: number, all: readonly ChosenJob[]): boolean {
  return all.findIndex((other) => other.id === id) === at;
}

interface ActionDialogProps extends Omit<JobActionsProps, 'state'> {
  readonly action: JobAction;
  readonly onClose: () => void;
}

function ActionDialog({ target, action, jobs: chosen, onChanged, onClose }: ActionDialogProps) {
  // After a partial success, retrying must not apply the action to the already changed jobs again.
  const [jobs, setJobs] = useState(chosen);
  const ids = jobs.map(({ id }) => id);
  const body = { ids, positions: jobs.map(({ position }) => position) };
  const { title } = ACTIONS[action];
  const isCancel = action === 'cancel';
  const verb = isCancel ? 'cancel' : 'retry';
  const change = { method: 'POST', url: queueUrl(target, [verb]), body } as const;
  const apply = async (confirmed: Change): Promise<string> => {
    const { changed, hasRestarted, problems } = await sendChange<ChangeJobsResponse>(confirmed);
    onChanged?.();
    // A job may have died since the list was loaded. The preview has then said that it runs again.
    const done = `${ACTIONS[hasRestarted ? 'retry' : action].done} ${plural(changed.length, 'job')}`;
    if (problems.length === 0) return done;
    setJobs(jobs.filter(({ id }) => !changed.includes(id)));
    await reloadAll();
    const more = problems.length > MAX_SHOWN_PROBLEMS ? `, and ${problems.length - MAX_SHOWN_PROBLEMS} more` : '';
    const message = `${done}, but ${problems.slice(0, MAX_SHOWN_PROBLEMS).join('; ')}${more}.`;
    throw new ApiError(400, 'INCOMPLETE', message, undefined);
  };
  return (
    <ChangeDialog
      title={title(chosen.length === 1 ? `job ${chosen[0]!.id}` : plural(chosen.length, 'job'))}
      action={title(chosen.length === 1 ? 'job' : 'jobs')}
      isDangerous={isCancel}
      command={ids.length === 0 ? undefined : commands.value.changeJobs(target, verb, body)}
      change={change}
      onApply={apply}
      done={(done) => `${done}.`}
      onClose={onClose}
    />
  );
}
