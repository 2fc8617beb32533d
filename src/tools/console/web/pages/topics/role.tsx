import type { TopicDetails } from '../../../api/api-types.ts';
import { Message } from '../../components/messages.tsx';
import { NameLink } from '../../components/text.tsx';

/** Says if a topic is a queue or mirrored, because it then behaves unlike others. */
export function TopicRole({ topic: { queue, mirror } }: { topic: TopicDetails }) {
  return (
    <>
      {queue !== undefined && (
        <Message tone="quiet">
          <p>
            This topic is a queue. Its log has the jobs and their states, and retention keeps unfinished jobs.
            {queue.groups.length > 0 && ' See the jobs of '}
            {queue.groups.map((group, index) => (
              <>
                <NameLink section="queues" name={group} />
                {index === queue.groups.length - 1 ? '.' : ', '}
              </>
            ))}
          </p>
        </Message>
      )}
      {mirror !== undefined && (
        <Message tone="quiet">
          <p>
            The mirror <NameLink section="mirrors" name={mirror} /> copies this topic from another cluster, so producers
            are refused here.
          </p>
        </Message>
      )}
    </>
  );
}
