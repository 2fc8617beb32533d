import type { BrowsedRecord } from '../../../api/api-types.ts';
import { Message } from '../../components/messages.tsx';
import { Link, Name } from '../../components/text.tsx';
import { deadLetterGroupsOf } from '../../model/dead-letter-origins.ts';
import { buildUrl } from '../../model/url.ts';

/** No config marks a consumer's dead-letter topic, so it is recognized by the records that are shown. */
export function DeadLetterNote({ topic, records }: { topic: string; records: readonly BrowsedRecord[] }) {
  const groups = deadLetterGroupsOf(records);
  if (groups.length === 0) return null;
  return (
    <Message tone="quiet">
      {groups.map((group) => (
        <p key={group}>
          <Link href={buildUrl(['topics', topic, 'dead-letters'], { group: group || undefined })}>
            List and redrive the dead letters of {group === '' ? 'a consumer group' : <Name>{group}</Name>}
          </Link>
        </p>
      ))}
    </Message>
  );
}
