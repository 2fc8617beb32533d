import type { GroupDetails } from '../../../api/api-types.ts';
import { Message } from '../../components/messages.tsx';
import { Link, Name } from '../../components/text.tsx';
import { plural } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';

export function PendingDeadLetters({ group: { id, deadLetters = [] } }: { group: GroupDetails }) {
  return (
    <>
      {deadLetters.map(({ topic, pending, isExact }) => (
        <Message key={topic} tone="warning">
          <p>
            {pending === null
              ? 'The group may have pending dead letters'
              : `The group has ${isExact ? '' : 'up to '}${plural(pending, 'pending dead letter')}`}{' '}
            in <Name>{topic}</Name>.{' '}
            <Link href={buildUrl(['topics', topic, 'dead-letters'], { group: id })}>Show the dead letters</Link>
          </p>
        </Message>
      ))}
    </>
  );
}
