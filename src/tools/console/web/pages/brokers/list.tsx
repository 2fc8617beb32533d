import { useState } from 'preact/hooks';
import type { Broker } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button } from '../../components/controls.tsx';
import { Loaded } from '../../components/messages.tsx';
import { Page } from '../../components/page.tsx';
import { type Column, fieldColumn, numberColumn, Table } from '../../components/table.tsx';
import { Badge, Link, Name, Tag } from '../../components/text.tsx';
import { formatBytes, formatCount } from '../../model/format.ts';
import { buildUrl } from '../../model/url.ts';
import { DiskUse } from '../overview.tsx';
import { BalancerSection } from './balancer.tsx';
import { ChooseTopicDialog } from './choose-topic.tsx';
import { ReassignDialog } from './reassign.tsx';
import { Reassignments } from './reassignments.tsx';

const COLUMNS: readonly Column<Broker>[] = [
  fieldColumn('id', 'Broker', { width: '10rem' }, ({ id, isController, isFenced, isSilent }) => (
    <>
      <Link href={buildUrl(['brokers', String(id)])}>{id}</Link> {isController && <Tag>Controller</Tag>}
      {isFenced && <Badge tone="bad">Not serving</Badge>}
      {isSilent && <Badge tone="bad">No response</Badge>}
    </>
  )),
  fieldColumn('host', 'Advertised address', { id: 'address', from: 'tablet' }, ({ host, port }) => (
    <Name>{`${host}:${port}`}</Name>
  )),
  fieldColumn('rack', 'Rack', { width: '8rem', from: 'desktop' }, ({ rack }) => rack && <Name>{rack}</Name>),
  numberColumn('leaders', 'Leads', { width: '7rem', from: 'tablet' }, formatCount),
  numberColumn('replicas', 'Replicas', { width: '7rem', from: 'tablet' }, formatCount),
  numberColumn('bytes', 'Size', { width: '7rem', from: 'tablet' }, formatBytes),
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
