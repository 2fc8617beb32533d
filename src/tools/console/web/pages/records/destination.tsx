/** Chooses the topic to which a record is sent again. */
import type { BrowsedRecord, TopicDetails, TopicSummary } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { useSettled } from '../../browser/settled.ts';
import { Button, TextField } from '../../components/controls.tsx';
import { Message } from '../../components/messages.tsx';
import { isFromShareGroup, lacksContent, originsOf } from '../../model/dead-letter-origins.ts';
import { matchesFilter } from '../../model/rows.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';

const MAX_SUGGESTIONS = 50;

interface Destination {
  readonly topic: string;
  /** Undefined until the topic is known to exist. */
  readonly partitions: number | undefined;
  readonly fault?: string;
}

/** Looks up a topic with the user's permissions. `current` is the topic of the page. */
export function useDestination(topic: string, current: Destination): Destination {
  const isSettled = useSettled(topic) === topic;
  const isNeeded = isSettled && topic !== '' && topic !== current.topic;
  const { data, error } = useResource<TopicDetails>(isNeeded ? buildUrl(['api', 'topics', topic]) : undefined);
  if (topic === current.topic) return current;
  if (error !== undefined) return { topic, partitions: undefined, fault: visibleText(error.message) };
  return { topic, partitions: data?.name === topic ? data.partitions : undefined };
}

interface DestinationFieldsProps {
  readonly record: BrowsedRecord;
  readonly destination: Destination;
  readonly onChange: (topic: string) => void;
}

export function DestinationFields({ record, destination: { topic, fault }, onChange }: DestinationFieldsProps) {
  const topics = useResource<TopicSummary[]>('/api/topics', Infinity).data ?? [];
  const matching = topics.filter(({ name, isInternal }) => !isInternal && matchesFilter(name, topic));
  const origins = lacksContent(record) ? [] : originsOf(record).map((origin) => origin.topic);
  return (
    <>
      <TextField
        label="Topic"
        value={topic}
        options={matching.slice(0, MAX_SUGGESTIONS).map(({ name }) => name)}
        hint={origins.includes(topic) ? 'Every group that consumes this topic receives the record again.' : undefined}
        fault={fault}
        isRequired
        onInput={(text) => onChange(text.trim())}
      />
      {origins.map((origin) => (
        <div key={origin} class="origin">
          <Button onClick={() => onChange(origin)}>Use original topic {origin}</Button>
        </div>
      ))}
      {isFromShareGroup(record) && (
        <Message tone="warning">
          <p>
            {lacksContent(record)
              ? 'This dead letter does not contain the original key and value.'
              : 'A copy sent from here is not tracked, so a later redrive would run the job again.'}{' '}
            To retry the job, use the Queues page or sluice queues redrive.
          </p>
        </Message>
      )}
    </>
  );
}
