import { useState } from 'preact/hooks';
import type {
  Broker,
  PlannedReassignment,
  Reassignment,
  ReassignRequest,
  TopicDetails,
} from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { commands } from '../../browser/session.ts';
import { Check, TextField } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Loaded, Message } from '../../components/messages.tsx';
import { PreviewTable } from '../../components/partition-columns.tsx';
import type { Column } from '../../components/table.tsx';
import { formatBytes, plural } from '../../model/format.ts';
import { formatNumbers, parseNumbers } from '../../model/partitions.ts';
import { buildUrl } from '../../model/url.ts';

interface ReassignDialogProps {
  readonly topic: string;
  /** Default: all partitions. */
  readonly partition?: number;
  /** The broker to move the replicas away from. */
  readonly from?: number;
  readonly onClose: () => void;
}

/** The user's input. Undefined fields use the dialog's defaults. */
interface Draft {
  /** Empty for all. */
  readonly partitions: string;
  readonly brokers: readonly number[] | undefined;
  readonly replicas: string | undefined;
}

type Proposal = { readonly [Name in keyof Draft]: Exclude<Draft[Name], undefined> };

/** The URL that returns the reassignment plan, or undefined until the draft is valid. */
function planUrl(draft: Proposal, topic: TopicDetails): string | undefined {
  const numbers = selectedPartitions(draft, topic);
  if (numbers === undefined || !isPossible(draft)) return undefined;
  const query = { brokers: draft.brokers.join(), replicas: draft.replicas, partitions: formatNumbers(numbers) };
  return buildUrl(['api', 'topics', topic.name, 'replica-plan'], query);
}

function isPossible({ brokers, replicas }: Proposal): boolean {
  return /^\d+$/.test(replicas) && Number(replicas) >= 1 && Number(replicas) <= brokers.length;
}

function takesReplicas({ isFenced, isCordoned }: Broker): boolean {
  return !isFenced && !isCordoned;
}

/** All brokers that take replicas, excluding `from` if enough others remain. */
function proposedBrokers(topic: TopicDetails, all: readonly Broker[], from: number | undefined): number[] {
  const brokers = all.filter(takesReplicas);
  const others = brokers.filter(({ id }) => id !== from);
  return (others.length >= topic.replicationFactor ? others : brokers).map(({ id }) => id);
}

function selectedPartitions({ partitions }: Proposal, topic: TopicDetails): number[] | undefined {
  const known = topic.partitionList.map(({ partition }) => partition);
  return partitions.trim() === '' ? known : parseNumbers(partitions, known);
}

/** Spreads the replicas of a topic over the chosen brokers, and shows the `sluice` command that does the same. */
export function ReassignDialog({ topic, partition, from, onClose }: ReassignDialogProps) {
  const details = useResource<TopicDetails>(buildUrl(['api', 'topics', topic]), Number.POSITIVE_INFINITY);
  const brokers = useResource<Broker[]>('/api/brokers', Number.POSITIVE_INFINITY);
  const allRunning = useResource<Reassignment[]>('/api/reassignments').data ?? [];
  const running = allRunning.filter((each) => each.topic === topic);
  const [draft, setDraft] = useState<Draft>({
    partitions: partition === undefined ? '' : String(partition),
    brokers: undefined,
    replicas: undefined,
  });
  const proposal = details.data &&
    brokers.data && {
      partitions: draft.partitions,
      brokers: draft.brokers ?? proposedBrokers(details.data, brokers.data, from),
      replicas: draft.replicas ?? String(details.data.replicationFactor),
    };
  const url = proposal && planUrl(proposal, details.data!);
  const plan = useResource<PlannedReassignment[]>(url, Number.POSITIVE_INFINITY);
  const moves = plan.data;
  const body: ReassignRequest | undefined =
    moves === undefined || moves.length === 0
      ? undefined
      : { moves: moves.map((move) => ({ topic, partition: move.partition, replicas: move.target })) };
  return (
    <ChangeDialog
      title={`Move replicas of ${topic}`}
      action="Move replicas"
      // The CLI starts no reassignment while another one is in progress.
      command={body && (allRunning.length > 0 ? null : commands.value.reassign(body))}
      isWide
      isDangerous={moves?.some(dropsReplicas)}
      change={{ method: 'POST', url: '/api/reassignments', body }}
      done={`Started reassigning ${plural(moves?.length ?? 0, 'partition')}.`}
      onClose={onClose}
    >
      {running.length > 0 && <RunningMoves moves={running} />}
      <Loaded resource={details}>
        {(found) => (
          <Loaded resource={brokers}>
            {(all) => (
              <ReassignFields
                topic={found}
                brokers={all}
                draft={proposal!}
                onChange={(change) => setDraft({ ...draft, ...change })}
              />
            )}
          </Loaded>
        )}
      </Loaded>
      {url !== undefined && (
        <Loaded resource={plan}>
          {(planned) => <ReassignmentPreview moves={planned} isMoving={running.length > 0} />}
        </Loaded>
      )}
    </ChangeDialog>
  );
}

interface ReassignFieldsProps {
  readonly topic: TopicDetails;
  readonly brokers: readonly Broker[];
  readonly draft: Proposal;
  readonly onChange: (change: Partial<Draft>) => void;
}

function ReassignFields({ topic, brokers, draft, onChange }: ReassignFieldsProps) {
  const { brokers: chosen, replicas } = draft;
  const fenced = brokers.filter(({ isFenced }) => isFenced);
  const cordoned = brokers.filter(({ isCordoned }) => isCordoned);
  const steps = [fenced.length > 0 && 'start the fenced brokers', cordoned.length > 0 && 'remove the cordons'].filter(
    Boolean,
  );
  const lacksBrokers = steps.length > 0 && brokers.filter(takesReplicas).length < topic.replicationFactor;
  const toggle = (id: number, isChosen: boolean): void =>
    onChange({ brokers: isChosen ? [...chosen, id] : chosen.filter((each) => each !== id) });
  return (
    <>
      <fieldset class="choices">
        <legend>Target brokers</legend>
        {brokers.filter(takesReplicas).map(({ id, host }) => (
          <Check
            key={id}
            label={`${id} (${host})`}
            isChecked={chosen.includes(id)}
            onChange={(isChosen) => toggle(id, isChosen)}
          />
        ))}
      </fieldset>
      <LeftOut brokers={fenced} state="fenced" meaning="unavailable" />
      <LeftOut brokers={cordoned} state="cordoned" meaning="closed to new replicas" />
      <div class="form-row">
        <TextField
          label="Partitions"
          placeholder="All"
          value={draft.partitions}
          onInput={(partitions) => onChange({ partitions })}
          fault={
            selectedPartitions(draft, topic) === undefined
              ? `Valid partitions: ${formatNumbers(topic.partitionList.map(({ partition }) => partition))}.`
              : undefined
          }
        />
        <TextField
          label="Replication factor"
          type="number"
          min={1}
          value={replicas}
          onInput={(text) => onChange({ replicas: text })}
          fault={
            isPossible(draft)
              ? undefined
              : `Each replica needs a separate broker.${lacksBrokers ? ` To keep all replicas, ${steps.join(' or ')} first.` : ''}`
          }
        />
      </div>
    </>
  );
}

function LeftOut({ brokers, state, meaning }: { brokers: readonly Broker[]; state: string; meaning: string }) {
  if (brokers.length === 0) return null;
  const ids = brokers.map(({ id }) => id).join(', ');
  return (
    <p class="quiet">
      {brokers.length === 1 ? `Broker ${ids} is` : `Brokers ${ids} are`} {state} ({meaning}). The reassignment removes
      the selected partitions from all {state} brokers.
    </p>
  );
}

const COLUMNS: readonly Column<PlannedReassignment>[] = [
  { id: 'move-partition', title: 'Partition', width: '6rem', render: ({ partition }) => partition },
  { id: 'move-from', title: 'Replicas now', render: ({ replicas }) => replicas.join(', ') },
  { id: 'move-to', title: 'After', render: ({ target }) => target.join(', ') },
  {
    id: 'move-bytes',
    title: 'To copy',
    width: '7rem',
    isNumber: true,
    from: 'tablet',
    render: ({ bytesToCopy }) => formatBytes(bytesToCopy),
  },
];

const MAX_SHOWN_MOVES = 5;

function RunningMoves({ moves }: { moves: readonly Reassignment[] }) {
  const more = moves.length - MAX_SHOWN_MOVES;
  return (
    <Message tone="warning">
      {moves.slice(0, MAX_SHOWN_MOVES).map(({ partition, replicas, removing, remainingBytes }) => {
        const target = replicas.filter((id) => !removing.includes(id));
        return (
          <p key={partition}>
            Partition {partition} is moving to {target.length === 1 ? 'broker' : 'brokers'} {target.join(', ')}, with{' '}
            {remainingBytes === null ? 'an unknown amount' : formatBytes(remainingBytes)} left to copy.
          </p>
        );
      })}
      {more > 0 && <p>And {plural(more, 'more partition')}.</p>}
      <p>Moving partitions are left out below. To send one elsewhere, first stop its move on the Brokers page.</p>
    </Message>
  );
}

function ReassignmentPreview({ moves, isMoving }: { moves: readonly PlannedReassignment[]; isMoving: boolean }) {
  if (moves.length === 0)
    return (
      <p role="status">{isMoving ? 'There is nothing else to move.' : 'The replicas are already assigned this way.'}</p>
    );
  return (
    <PreviewTable
      label="Replicas before and after"
      rows={moves}
      columns={COLUMNS}
      rowKey={({ partition }) => String(partition)}
    />
  );
}

function dropsReplicas({ replicas, target }: PlannedReassignment): boolean {
  return target.length < replicas.length;
}
