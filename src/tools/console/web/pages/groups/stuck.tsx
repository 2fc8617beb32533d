/** Where a group is stuck, and the dialog that skips the record. */
import { useState } from 'preact/hooks';
import type { GroupDetails, StuckGroupPartition } from '../../../api/api-types.ts';
import { request } from '../../browser/api.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Message } from '../../components/messages.tsx';
import { Link } from '../../components/text.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

export function StuckPartitions({ group }: { group: GroupDetails }) {
  // A group without members is not stuck, so the dialog keeps its partition while the user stops them.
  const [skipped, setSkipped] = useState<StuckGroupPartition>();
  const canSkip = ({ cause }: StuckGroupPartition) => allowsChanges() && (cause === 'record' || cause === 'damage');
  return (
    <>
      {group.stuckList?.map((stuck) => (
        <Message
          key={`${stuck.partition} ${stuck.topic}`}
          tone="bad"
          action={canSkip(stuck) && <Button onClick={() => setSkipped(stuck)}>Skip record</Button>}
        >
          <p>{visibleText(stuck.message)}</p>
          <Advice stuck={stuck} />
          {allowsChanges() && stuck.abortedOffset !== undefined && (
            <p>
              <Button onClick={() => setSkipped({ ...stuck, offset: stuck.abortedOffset! })}>
                Skip only the aborted records
              </Button>
            </p>
          )}
        </Message>
      ))}
      {skipped !== undefined && <SkipDialog group={group} stuck={skipped} onClose={() => setSkipped(undefined)} />}
    </>
  );
}

function Advice({ stuck: { topic, partition, offset, cause, transactionalId } }: { stuck: StuckGroupPartition }) {
  if (cause === 'unreadable') return <p>See the log of the consumer. You may not read the record.</p>;
  if (cause === 'transaction') {
    return (
      <p>
        Consumers with read_committed wait until it ends, and skipping does not help.{' '}
        <Link href={buildUrl(transactionalId === null ? ['transactions'] : ['transactions', transactionalId])}>
          Show the transaction
        </Link>
      </p>
    );
  }
  return (
    <p>
      See the log of the consumer: it may fail on this record or one shortly after it.{' '}
      <Link href={buildUrl(['topics', topic, 'records'], { partition: String(partition), from: `offset:${offset}` })}>
        Show the records
      </Link>
    </p>
  );
}

function SkipDialog(props: { group: GroupDetails; stuck: StuckGroupPartition; onClose: () => void }) {
  const { group, stuck, onClose } = props;
  const { topic, partition, offset } = stuck;
  const body = { topic, partition, offset };
  const records = stuck.cause === 'damage' ? 'the records of this batch' : 'this record';
  return (
    <ChangeDialog
      title={`Skip offset ${offset} of ${topic}-${partition}`}
      action="Skip record"
      command={commands.value.skipRecord(group.id, body)}
      isDangerous
      onApply={() => request(buildUrl(['api', 'groups', group.id, 'skip']), { method: 'POST', body })}
      done="The record is skipped. Start the consumers again."
      onClose={onClose}
    >
      <p>
        The group will not process {offset === stuck.abortedOffset ? 'the aborted records' : records}. The topic does
        not change.
      </p>
      {(group.members ?? 0) > 0 && (
        <Message tone="warning">
          <p>
            The group has {plural(group.members!, 'member')}. Stop its consumers first: they keep their position in
            memory.
          </p>
        </Message>
      )}
    </ChangeDialog>
  );
}
