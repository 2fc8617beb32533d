/** What the pages say about a group that records the progress of redrives. */
import type { GroupSummary } from '../../../api/api-types.ts';
import { Message } from '../../components/messages.tsx';
import { Link, Name } from '../../components/text.tsx';
import { buildUrl } from '../../model/url.ts';

export function RedriveNote({ owner }: { owner: string }) {
  return (
    <Message tone="quiet">
      <p>
        Sluice keeps this group for itself. Its offsets say which dead letters of <Name>{owner}</Name> were sent again.
      </p>
      <p class="quiet">
        It needs no consumer. Keep it, or the next redrive runs finished jobs again.{' '}
        <Link href={buildUrl(['queues', owner])}>Show the queue</Link>
      </p>
    </Message>
  );
}

/** For the dialogs that change offsets. Other groups get no warning. */
export function RedriveWarning({ group: { redriveOf } }: { group: GroupSummary }) {
  if (redriveOf === undefined) return null;
  return (
    <Message tone="bad">
      <p>
        This group records which dead letters of <Name>{redriveOf}</Name> were sent again. If its offsets are deleted or
        moved back, the next redrive runs finished jobs again. If they move forward, it skips dead letters.
      </p>
    </Message>
  );
}
