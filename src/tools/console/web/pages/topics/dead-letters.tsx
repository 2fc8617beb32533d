/** Lists and redrives the dead letters that a consumer group has written to a topic. */

import { useState } from 'preact/hooks';
import type { DeadLetters, RedriveRequest } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { useSettled } from '../../browser/settled.ts';
import { Button, TextField } from '../../components/controls.tsx';
import { QueryCheck } from '../../components/filter-bar.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Age, Link, Name, NameLink, Tag } from '../../components/text.tsx';
import { UNKNOWN } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { DEAD_LETTERS_REFRESH_MS, RedriveDialog, shownValue } from '../queues/dead-letters.tsx';

type DeadLetter = DeadLetters['letters'][number];

export function TopicDeadLetters({ topic }: { topic: string }) {
  const { group: typed = '', all } = location.value.query;
  const group = useSettled(typed);
  const url = group === '' ? undefined : buildUrl(['api', 'queues', group, 'dead-letters'], { topic, all });
  const list = useResource<DeadLetters>(url, DEAD_LETTERS_REFRESH_MS);
  return (
    <>
      <TextField
        label="Consumer group"
        value={typed}
        hint="Dead letters that name no group belong to the one that you enter."
        onInput={(text) => setQuery({ group: text || undefined })}
      />
      {group !== '' && <Loaded resource={list}>{(found) => <List group={group} list={found} />}</Loaded>}
    </>
  );
}

function List({ group, list }: { group: string; list: DeadLetters }) {
  const { topic, letters, hasMore, unavailablePartitions } = list;
  const [request, setRequest] = useState<RedriveRequest>();
  const redriveColumn: Column<DeadLetter> = {
    id: 'redrive',
    title: '',
    width: '7rem',
    render: ({ partition, offset }) => (
      <Button onClick={() => setRequest({ topic, records: [{ partition, offset }] })}>Redrive</Button>
    ),
  };
  return (
    <>
      <UnavailablePartitions count={unavailablePartitions} />
      <div class="toolbar">
        {allowsChanges() && (hasMore || letters.some(({ isHandled }) => !isHandled)) && (
          <Button onClick={() => setRequest({ topic })}>Redrive all</Button>
        )}
        <div class="end">
          <QueryCheck label="Include handled records" parameter="all" />
        </div>
      </div>
      <Table
        label="Dead letters"
        rows={letters}
        columns={[...columnsOf(topic), ...(allowsChanges() ? [redriveColumn] : [])]}
        rowKey={idOf}
        empty={<Empty title={hasMore ? 'The newest records are not dead letters of this group' : 'No dead letters'} />}
      />
      {hasMore && <p class="quiet">Showing only the newest.</p>}
      {request && <RedriveDialog id={group} body={request} onClose={() => setRequest(undefined)} />}
    </>
  );
}

function idOf({ partition, offset }: DeadLetter): string {
  return `${partition}:${offset}`;
}

function columnsOf(topic: string): Column<DeadLetter>[] {
  const recordUrl = (letter: DeadLetter) => buildUrl(['topics', topic, 'records'], { record: idOf(letter) });
  return [
    { id: 'id', title: 'Id', width: '6rem', render: (letter) => <Link href={recordUrl(letter)}>{idOf(letter)}</Link> },
    {
      id: 'topic',
      title: 'From',
      from: 'tablet',
      render: ({ jobTopic }) => <NameLink section="topics" name={jobTopic} />,
    },
    { id: 'time', title: 'Failed', width: '8rem', from: 'tablet', render: ({ timestamp }) => <Age time={timestamp} /> },
    {
      id: 'error',
      title: 'Error',
      render: ({ reason, isHandled }) => (
        <>
          {isHandled && <Tag>Handled</Tag>} <Name>{reason ?? UNKNOWN}</Name>
        </>
      ),
    },
    { id: 'value', title: 'Value', from: 'tablet', render: shownValue },
  ];
}
