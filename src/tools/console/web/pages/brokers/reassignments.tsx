import { useMemo, useState } from 'preact/hooks';
import { ReassignmentThroughput } from '../../../../inspect/views/reassignment-throughput.ts';
import type { Broker, Reassignment, ReassignRequest } from '../../../api/api-types.ts';
import { type Change, sendChange } from '../../browser/plan.ts';
import { reloadAll, useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Loaded, Message, Progress } from '../../components/messages.tsx';
import { Section } from '../../components/page.tsx';
import { PARTITION_COLUMN, partitionKey, topicColumn } from '../../components/partition-columns.tsx';
import { actionColumn, type Column, numberColumn, Table } from '../../components/table.tsx';
import { Badge } from '../../components/text.tsx';
import { formatByteRate, formatBytes, plural } from '../../model/format.ts';
import { whyStuck } from '../../model/stuck-moves.ts';

/** Refresh often enough for progress to be visible. */
const REFRESH_MS = 2000;

/** Lists ongoing reassignments and their progress. */
export function Reassignments({ brokers }: { brokers: readonly Broker[] | undefined }) {
  const reassignments = useResource<Reassignment[]>('/api/reassignments', REFRESH_MS);
  const [cancelled, setCancelled] = useState<readonly Reassignment[]>();
  const [throughput] = useState(() => new ReassignmentThroughput());
  const all = useMemo(
    () => throughput.measure(reassignments.data ?? [], reassignments.loadedAt ?? 0),
    [throughput, reassignments.data, reassignments.loadedAt],
  );
  const reasonOf = (move: Reassignment) => brokers && whyStuck(move, brokers);
  return (
    <Section
      title="Moving replicas"
      aside={allowsChanges() && all.length > 1 && <Button onClick={() => setCancelled(all)}>Cancel all</Button>}
    >
      <StuckMoves reasons={all.flatMap((move) => reasonOf(move) ?? [])} />
      <Loaded resource={reassignments}>
        {() => (
          <Table
            label="Moving replicas"
            rows={all}
            columns={columnsWith((row) => setCancelled([row]), reasonOf)}
            rowKey={partitionKey}
            sortParameter="moving"
            empty={<p class="quiet">No reassignments are in progress.</p>}
          />
        )}
      </Loaded>
      {cancelled !== undefined && (
        <CancelDialog
          moves={cancelled}
          isAll={cancelled.length >= all.length}
          onClose={() => setCancelled(undefined)}
        />
      )}
    </Section>
  );
}

/** `reasons` has one entry for each stuck reassignment. */
function StuckMoves({ reasons }: { reasons: readonly string[] }) {
  if (reasons.length === 0) return null;
  return (
    <Message tone="warning">
      <p>
        {plural(reasons.length, 'move is', 'moves are')} stuck. {[...new Set(reasons)].join(' ')}
      </p>
      <p>A stuck move continues when the broker returns. To use another broker, cancel the move first.</p>
    </Message>
  );
}

/** For example `to 3, from 1`. */
function direction({ adding, removing }: Reassignment): string {
  const parts = [
    adding.length > 0 && `to ${adding.join(', ')}`,
    removing.length > 0 && `from ${removing.join(', ')}`,
  ].filter((part) => part !== false);
  return parts.join(', ');
}

/** Null if the size is unknown. An empty partition has nothing to copy. */
function progressOf({ copiedBytes, totalBytes }: Reassignment): number | null {
  if (copiedBytes === null || totalBytes === null) return null;
  return totalBytes === 0 ? 1 : Math.min(1, copiedBytes / totalBytes);
}

function CopyProgress({ row }: { row: Reassignment }) {
  const share = progressOf(row);
  if (share === null) return <span class="quiet">Unknown</span>;
  return (
    <span class="meter" title={`${formatBytes(row.copiedBytes)} of ${formatBytes(row.totalBytes)}`}>
      <Progress label={`Copied of ${row.topic} ${row.partition}`} value={share} />
      {/* Fully copied replicas still have to join the ISR. */}
      {Math.floor(share * 100)} %
    </span>
  );
}

function columnsWith(
  onCancel: (row: Reassignment) => void,
  reasonOf: (row: Reassignment) => string | undefined,
): Column<Reassignment & { readonly bytesPerSecond: number | null }>[] {
  return [
    topicColumn('partitions'),
    PARTITION_COLUMN,
    { id: 'direction', title: 'Brokers', width: '12rem', from: 'tablet', render: direction },
    numberColumn('remainingBytes', 'Remaining', { id: 'size', width: '7rem', from: 'desktop' }, formatBytes),
    numberColumn('bytesPerSecond', 'Throughput', { id: 'throughput', width: '8rem', from: 'desktop' }, formatByteRate),
    {
      id: 'progress',
      title: 'Copied',
      width: '7rem',
      sortBy: progressOf,
      render: (row) => (reasonOf(row) === undefined ? <CopyProgress row={row} /> : <Badge tone="bad">Stuck</Badge>),
    },
    actionColumn('Cancel', '4rem', onCancel),
  ];
}

interface CancelDialogProps {
  readonly moves: readonly Reassignment[];
  /** Whether all reassignments are being cancelled, which is the only case that the CLI supports. */
  readonly isAll: boolean;
  readonly onClose: () => void;
}

function CancelDialog({ moves, isAll, onClose }: CancelDialogProps) {
  const body: ReassignRequest = {
    moves: moves.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
  };
  const change = { method: 'POST', url: '/api/reassignments', body } as const;
  const cancel = async (confirmed: Change): Promise<void> => {
    try {
      await sendChange(confirmed);
    } catch (error) {
      // The reassignment may have completed in the meantime, so refresh the list.
      void reloadAll();
      throw error;
    }
  };
  const [{ topic, partition }] = moves as [Reassignment];
  const what = moves.length === 1 ? `partition ${partition} of ${topic}` : plural(moves.length, 'partition');
  return (
    <ChangeDialog
      title={`Stop moving the replicas of ${what}`}
      action="Stop moving"
      command={isAll ? commands.value.cancelReassignments() : null}
      isDangerous
      change={change}
      onApply={cancel}
      done={`Cancelled the reassignment of ${what}.`}
      onClose={onClose}
    />
  );
}
