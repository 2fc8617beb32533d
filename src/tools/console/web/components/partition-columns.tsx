import type { TopicPartition } from '../../api/api-types.ts';
import { buildUrl } from '../model/url.ts';
import { type Column, fieldColumn, numberColumn } from './table.tsx';
import { Link, Name } from './text.tsx';

/** The topic of a partition. `view` is a tab of the topic's page. */
export function topicColumn(...view: readonly string[]): Column<TopicPartition> {
  return fieldColumn('topic', 'Topic', {}, ({ topic }) => (
    <Link href={buildUrl(['topics', topic, ...view])}>
      <Name>{topic}</Name>
    </Link>
  ));
}

export const PARTITION_COLUMN = numberColumn('partition', 'Partition', { width: '6.5rem' }, String);
