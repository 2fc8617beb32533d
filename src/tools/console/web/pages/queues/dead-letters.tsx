import { useState } from 'preact/hooks';
import type { DeadLetters, QueueDetails, RedriveRequest, RedriveResponse } from '../../../api/api-types.ts';
import { ApiError, request } from '../../browser/api.ts';
import { location } from '../../browser/location.ts';
import { reloadAll, useResource } from '../../browser/resource.ts';
import { allowsChanges, commands } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { ChangeDialog } from '../../components/dialog.tsx';
import { QueryCheck } from '../../components/filter-bar.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { Toolbar } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Age, Link, Name, Tag } from '../../components/text.tsx';
import { formatCount, plural, UNKNOWN } from '../../model/format.ts';
import { buildUrl, recordUrl } from '../../model/url.ts';

type Letter = DeadLetters['letters'][number];

/** Each refresh reads records. */
const REFRESH_MS = 15_000;

export function RedriveAll({ queue: { id, dead } }: { queue: QueueDetails }) {
  const [isOpen, setOpen] = useState(false);
  if (!allowsChanges()) return null;
  return (
    <>
      {(dead ?? 0) > 0 && <Button onClick={() => setOpen(true)}>Send dead letters again</Button>}
      {isOpen && <RedriveDialog id={id} body={{}} onClose={() => setOpen(false)} />}
    </>
  );
}

function RedriveDialog({ id, body, onClose }: { id: string; body: RedriveRequest; onClose: () => void }) {
  const send = async (): Promise<number> => {
    const url = buildUrl(['api', 'queues', id, 'redrive']);
    const { sent, skippedCount, skipped } = await request<RedriveResponse>(url, { method: 'POST', body });
    if (skippedCount === 0) return sent;
    await reloadAll();
    const { partition, offset, reason } = skipped[0]!;
    const message = `${formatCount(sent)} sent, ${formatCount(skippedCount)} skipped. ${partition}:${offset}: ${reason}.`;
    throw new ApiError(400, 'SKIPPED', message, 'Skipped ones stay in their topic. "Also handled ones" shows them.');
  };
  return (
    <ChangeDialog
      title={body.records === undefined ? `Send the dead letters of ${id} again` : 'Send this dead letter again'}
      action="Send again"
      command={commands.value.redrive(id, body)}
      onApply={send}
      done={(sent) => `Sent ${plural(sent, 'dead letter')} again.`}
      onClose={onClose}
    >
      <p>
        Each job is added to the end of its partition, and has all its attempts again. Every group that reads the topic
        gets it.
      </p>
    </ChangeDialog>
  );
}

export function DeadLetterList({ id }: { id: string }) {
  const { all } = location.value.query;
  const list = useResource<DeadLetters>(buildUrl(['api', 'queues', id, 'dead-letters'], { all }), REFRESH_MS);
  const [chosen, choose] = useState<RedriveRequest>();
  return (
    <>
      <Toolbar>
        <QueryCheck label="Also handled ones" parameter="all" />
      </Toolbar>
      <Loaded resource={list}>
        {({ topic, letters, hasMore, unavailablePartitions }) => (
          <>
            <UnavailablePartitions count={unavailablePartitions} />
            <Table
              label="Dead letters"
              rows={letters}
              columns={columnsOf(topic, choose)}
              rowKey={({ partition, offset }) => `${partition}:${offset}`}
              empty={<Empty title="There are no dead letters to show" />}
            />
            {hasMore && (
              <p class="quiet">
                These are the newest. <Link href={buildUrl(['topics', topic, 'records'])}>Search the topic</Link>
              </p>
            )}
          </>
        )}
      </Loaded>
      {chosen !== undefined && <RedriveDialog id={id} body={chosen} onClose={() => choose(undefined)} />}
    </>
  );
}

function columnsOf(topic: string, choose: (body: RedriveRequest) => void): Column<Letter>[] {
  return [
    {
      id: 'id',
      title: 'ID',
      width: '5.5rem',
      render: ({ partition, offset }) => (
        <Link href={recordUrl(topic, partition, offset)}>
          {partition}:{offset}
        </Link>
      ),
    },
    {
      id: 'time',
      title: 'Failed',
      width: '7.5rem',
      from: 'tablet',
      render: ({ timestamp }) => <Age time={timestamp} />,
    },
    {
      id: 'attempts',
      title: 'Attempts',
      width: '6rem',
      isNumber: true,
      from: 'desktop',
      render: ({ deliveryCount }) => formatCount(deliveryCount),
    },
    {
      id: 'reason',
      title: 'Reason',
      wraps: true,
      render: ({ reason, isHandled }) => (
        <>
          {isHandled && <Tag>Handled</Tag>} <Name>{reason ?? UNKNOWN}</Name>
        </>
      ),
    },
    {
      id: 'value',
      title: 'Value',
      from: 'tablet',
      render: ({ value, decodedValue, content }) =>
        content === null || content === 'copied' ? (
          <>
            {decodedValue?.json === null && <Tag>Not decoded</Tag>}{' '}
            <Name>{decodedValue?.json ?? value ?? UNKNOWN}</Name>
          </>
        ) : (
          <span class="quiet">No copy: {content}</span>
        ),
    },
    {
      id: 'send',
      title: 'Action',
      width: '8rem',
      isForChanges: true,
      render: ({ partition, offset }) => (
        <Button onClick={() => choose({ records: [{ partition, offset }] })}>Send again</Button>
      ),
    },
  ];
}
