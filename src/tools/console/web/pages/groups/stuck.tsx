/** Where a group is stuck, and the dialog that skips the record. */
import { useState } from 'preact/hooks';
import { BLOCKED_PARTITION_ADVICE, CHECK_LOG } from '../../../../../server/inspect/checks/stuck-advice.ts';
import type { GroupDetails, StuckGroupPartition } from '../../../api/api-types.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { Message } from '../../components/messages.tsx';
import { Link, Name } from '../../components/text.tsx';
import { formatDuration } from '../../model/format.ts';
import { buildUrl, recordUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

const RARE_COMMITS = 'If the log shows no errors, the consumer may just commit infrequently, so do not skip records.';

export function StuckPartitions({ group }: { group: GroupDetails }) {
  // An empty group no longer counts as stuck, so the dialog must remember its partition while the user stops the
  // consumers.
  const [skipped, setSkipped] = useState<StuckGroupPartition>();
  const canSkip = ({ cause, keepsUpElsewhere }: StuckGroupPartition) =>
    allowsChanges() && !keepsUpElsewhere && (cause === 'record' || cause === 'damage');
  const { stuckList = [] } = group;
  const suspects = stuckList.filter(({ isOnlySuspect }) => !isOnlySuspect);
  return (
    <>
      {[...new Set(suspects.map(({ member }) => member))].map((member) => (
        <Message key={member} tone="bad">
          <p>
            Member <Name>{member}</Name> is stuck: it is not committing offsets for any of its partitions.
          </p>
          <p>
            A single record can block all of them. Only skip a record that the consumer log identifies. {RARE_COMMITS}
          </p>
          <ul class="suspects">
            {suspects
              .filter((each) => each.member === member)
              .map((stuck) => (
                <li key={`${stuck.partition} ${stuck.topic}`}>
                  <span>
                    <Link href={recordUrl(stuck.topic, stuck.partition, stuck.offset)}>
                      Offset {stuck.offset} of {stuck.topic}-{stuck.partition}
                    </Link>
                    , for {formatDuration(stuck.seconds)}
                    {stuck.record !== undefined && `: ${visibleText(stuck.record)}`}
                  </span>
                  {canSkip(stuck) && (
                    <Button onClick={() => setSkipped({ ...stuck, offset: stuck.abortedOffset ?? stuck.offset })}>
                      Skip record
                    </Button>
                  )}
                </li>
              ))}
          </ul>
        </Message>
      ))}
      {stuckList
        .filter(({ isOnlySuspect }) => isOnlySuspect)
        .map((stuck) => (
          <Message
            key={`${stuck.partition} ${stuck.topic}`}
            tone="bad"
            action={canSkip(stuck) && <Button onClick={() => setSkipped(stuck)}>Skip record</Button>}
          >
            <p>{visibleText(stuck.message)}</p>
            <Advice stuck={stuck} />
            {allowsChanges() && !stuck.keepsUpElsewhere && stuck.abortedOffset !== undefined && (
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

function Advice({ stuck }: { stuck: StuckGroupPartition }) {
  const { cause, transactionalId } = stuck;
  if (cause === 'unreadable') return <p>Check the consumer log. You do not have permission to read the record.</p>;
  if (cause === 'transaction') {
    return (
      <p>
        Consumers with read_committed wait until the transaction ends, and skipping does not help.{' '}
        <Link href={buildUrl(transactionalId === null ? ['transactions'] : ['transactions', transactionalId])}>
          Show the transaction
        </Link>
      </p>
    );
  }
  if (cause === 'damage') return <p>No consumer can read this batch. Skipping it skips all its records.</p>;
  return (
    <p>
      {stuck.keepsUpElsewhere ? BLOCKED_PARTITION_ADVICE : `${CHECK_LOG} ${RARE_COMMITS}`}{' '}
      <Link href={recordUrl(stuck.topic, stuck.partition, stuck.offset)}>Show the record</Link>
    </p>
  );
}

function SkipDialog(props: { group: GroupDetails; stuck: StuckGroupPartition; onClose: () => void }) {
  const { group, stuck, onClose } = props;
  const { topic, partition, offset } = stuck;
  const body = { topic, partition, offset };
  return (
    <ChangeDialog
      title={`Skip offset ${offset} of ${topic}-${partition}`}
      action="Skip record"
      command={commands.value.skipRecord(group.id, body)}
      isDangerous
      change={{ method: 'POST', url: buildUrl(['api', 'groups', group.id, 'skip']), body }}
      done="Record skipped. Restart the consumers."
      onClose={onClose}
    />
  );
}
