import { useState } from 'preact/hooks';
import type { Broker } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { Loaded } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Badge, Link, Name, Tag } from '../../components/text.tsx';
import { formatBytes, formatCount } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { DiskUse } from '../overview.tsx';
import { BalancerSection } from './balancer.tsx';
import { ChooseTopicDialog } from './choose-topic.tsx';
import { ReassignDialog } from './reassign.tsx';
import { Reassignments } from './reassignments.tsx';

const COLUMNS: readonly Column<Broker>[] = [
  {
    id: 'id',
    title: 'Broker',
    width: '10rem',
    sortBy: ({ id }) => id,
    render: ({ id, isController, isFenced, isSilent }) => (
      <>
        <Link href={buildUrl(['brokers', String(id)])}>{id}</Link> {isController && <Tag>Controller</Tag>}
        {isFenced && <Badge tone="bad">Not serving</Badge>}
        {isSilent && <Badge tone="bad">No response</Badge>}
      </>
    ),
  },
  {
    id: 'address',
    title: 'Advertised address',
    from: 'tablet',
    sortBy: ({ host }) => host,
    render: ({ host, port }) => <Name>{`${host}:${port}`}</Name>,
  },
  {
    id: 'rack',
    title: 'Rack',
    width: '8rem',
    from: 'desktop',
    sortBy: ({ rack }) => rack,
    render: ({ rack }) => rack && <Name>{rack}</Name>,
  },
  {
    id: 'leaders',
    title: 'Leads',
    width: '7rem',
    isNumber: true,
    from: 'tablet',
    sortBy: ({ leaders }) => leaders,
    render: ({ leaders }) => formatCount(leaders),
  },
  {
    id: 'replicas',
    title: 'Replicas',
    width: '7rem',
    isNumber: true,
    from: 'tablet',
    sortBy: ({ replicas }) => replicas,
    render: ({ replicas }) => formatCount(replicas),
  },
  {
    id: 'bytes',
    title: 'Size',
    width: '7rem',
    isNumber: true,
    from: 'tablet',
    sortBy: ({ bytes }) => bytes,
    render: ({ bytes }) => formatBytes(bytes),
  },
  { id: 'disk', title: 'Disk', width: '8rem', render: (broker) => <DiskUse broker={broker} /> },
];

export function BrokersPage() {
  const brokers = useResource<Broker[]>('/api/brokers');
  const [isChoosing, setChoosing] = useState(false);
  const [topic, setTopic] = useState<string>();
  return (
    <Page title="Brokers" actions={allowsChanges() && <Button onClick={() => setChoosing(true)}>Move replicas</Button>}>
      <Loaded resource={brokers}>
        {(rows) => (
          <Table label="Brokers" rows={rows} columns={COLUMNS} rowKey={({ id }) => String(id)} defaultSort="id" />
        )}
      </Loaded>
      <Reassignments />
      <BalancerSection />
      {isChoosing && (
        <ChooseTopicDialog
          title="Move replicas"
          onChoose={(name) => {
            setChoosing(false);
            setTopic(name);
          }}
          onClose={() => setChoosing(false)}
        />
      )}
      {topic !== undefined && <ReassignDialog topic={topic} onClose={() => setTopic(undefined)} />}
    </Page>
  );
}
