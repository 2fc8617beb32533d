/** Lists and redrives the dead letters that a consumer group or a plain share group has in a topic. */

import { useState } from 'preact/hooks';
import type { DeadLetters, RedriveRequest } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { useSettled } from '../../browser/settled.ts';
import { Button, TextField } from '../../components/controls.tsx';
import { QueryCheck } from '../../components/filter-bar.tsx';
import { Empty, Loaded, Message } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Age, Link, Name, NameLink, Tag } from '../../components/text.tsx';
import { UNKNOWN } from '../../model/format.ts';
import { buildUrl, recordUrl } from '../../model/url.ts';
import { DEAD_LETTERS_REFRESH_MS, RedriveDialog, shownCopy } from '../queues/dead-letters.tsx';
import { Pages } from '../queues/pages.tsx';

type DeadLetter = DeadLetters['letters'][number];

export function TopicDeadLetters({ topic }: { topic: string }) {
  const { group: typed = '' } = location.value.query;
  const group = useSettled(typed);
  return (
    <>
      <TextField
        label="Consumer group"
        value={typed}
        hint="Dead letters that name no group belong to the one that you enter."
        onInput={(text) => setQuery({ group: text || undefined, cursor: undefined })}
      />
      {group !== '' && <DeadLetterList group={group} topic={topic} />}
    </>
  );
}

export function DeadLetterList({ group, topic }: { group: string; topic: string }) {
  const { all, cursor } = location.value.query;
  const url = buildUrl(['api', 'queues', group, 'dead-letters'], { topic, all, cursor });
  const list = useResource<DeadLetters>(url, DEAD_LETTERS_REFRESH_MS);
  return <Loaded resource={list}>{(found) => <List group={group} list={found} />}</Loaded>;
}

function List({ group, list }: { group: string; list: DeadLetters }) {
  const { topic, letters, hasMore, isGroupMissing, unavailablePartitions } = list;
  const [request, setRequest] = useState<RedriveRequest>();
  const redriveColumn: Column<DeadLetter> = {
    id: 'redrive',
    title: '',
    width: letters.some(({ isHandled }) => isHandled) ? '11rem' : '7rem',
    render: ({ partition, offset, isHandled }) => (
      <Button onClick={() => setRequest({ topic, records: [{ partition, offset }], resend: isHandled })}>
        {isHandled ? 'Send again anyway' : 'Redrive'}
      </Button>
    ),
  };
  return (
    <>
      <UnavailablePartitions count={unavailablePartitions} />
      {isGroupMissing && (
        <Message tone="warning">
          <p>
            The group <Name>{group}</Name> does not exist.
          </p>
        </Message>
      )}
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
        empty={
          <Empty
            title={hasMore || location.value.query['cursor'] ? 'No dead letters on this page' : 'No dead letters'}
          />
        }
      />
      <Pages next={list.cursor} />
      {request && <RedriveDialog id={group} body={request} onClose={() => setRequest(undefined)} />}
    </>
  );
}

function idOf({ partition, offset }: DeadLetter): string {
  return `${partition}:${offset}`;
}

function columnsOf(topic: string): Column<DeadLetter>[] {
  const urlOf = ({ partition, offset }: DeadLetter) => recordUrl(topic, partition, offset);
  return [
    { id: 'id', title: 'Id', width: '6rem', render: (letter) => <Link href={urlOf(letter)}>{idOf(letter)}</Link> },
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
    { id: 'value', title: 'Value', from: 'tablet', render: shownCopy },
  ];
}
