import { formatEndpoint } from '../../../../../common/base/endpoint.ts';
import type { BrokerDetails, BrokerDisk } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { type Fact, Facts, Metrics, Page, Section } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { type Tab, Tabs } from '../../components/tabs.tsx';
import { Badge, Name } from '../../components/text.tsx';
import {
  Coverage,
  NEEDS_CLUSTER_PERMISSION,
  useLacksClusterPermission,
  useSeesAll,
} from '../../components/visibility.tsx';
import { formatBytes, formatCount } from '../../model/format.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';
import { ConfigView } from '../config-view.tsx';
import { DiskUse } from './columns.tsx';
import { DrainSection } from './drain.tsx';
import { BrokerPartitions } from './partitions.tsx';

const TABS: readonly Tab<BrokerDetails>[] = [
  ['', 'Overview', (broker) => <BrokerOverview broker={broker} />],
  ['partitions', 'Partitions', (broker) => <BrokerPartitions broker={broker} />],
  ['config', 'Configuration', (broker) => <ConfigView type="broker" name={String(broker.id)} />],
];

export function BrokerPage({ params }: { params: Query }) {
  const { id = '', tab = '' } = params;
  const broker = useResource<BrokerDetails>(buildUrl(['api', 'brokers', id]));
  return (
    <Page title={`Broker ${id}`} parent={{ title: 'Brokers', href: '/brokers' }}>
      <Tabs label="Broker" tabs={TABS} current={tab} path={['brokers', id]} resource={broker}>
        {tab !== 'config' && <Coverage of={['topics']} />}
      </Tabs>
    </Page>
  );
}

function BrokerOverview({ broker }: { broker: BrokerDetails }) {
  const missing = broker.partitionList.filter(({ isInSync }) => !isInSync).length;
  const allClear = useSeesAll('topics') ? 'All replicas are in sync' : 'Among the replicas visible to you';
  const lacksPermission = useLacksClusterPermission();
  return (
    <>
      <Metrics
        metrics={[
          { label: 'Leads', value: formatCount(broker.leaders), note: 'Partitions led by this broker' },
          { label: 'Replicas', value: formatCount(broker.replicas), note: 'Leaders and followers' },
          {
            label: 'Not in sync',
            value: formatCount(missing),
            note: missing === 0 ? allClear : 'Replicas that may be missing records',
            tone: missing === 0 ? undefined : 'warning',
          },
          {
            label: 'Size',
            value: formatBytes(broker.bytes),
            note: lacksPermission ? NEEDS_CLUSTER_PERMISSION : 'Total of all replicas',
          },
        ]}
      />
      <Facts facts={factsOf(broker)} />
      <Section title="Disks">
        <Table
          label="Disks"
          rows={broker.disks}
          columns={diskColumns(broker)}
          rowKey={({ path }) => path}
          empty={
            <p class="quiet">{lacksPermission ? NEEDS_CLUSTER_PERMISSION : 'The broker does not report disk usage'}.</p>
          }
        />
      </Section>
      <DrainSection key={broker.id} broker={broker} />
    </>
  );
}

function factsOf({ host, port, rack, isController, isFenced, isSilent, isCordoned }: BrokerDetails): Fact[] {
  return [
    [
      'State',
      isFenced || isSilent ? (
        <Badge tone="bad">{isFenced ? 'Not serving' : 'No response'}</Badge>
      ) : (
        <Badge tone="good">Running</Badge>
      ),
    ],
    ...(isCordoned ? [['Cordoned', 'Yes, so it gets no new replicas (cordoned.log.dirs)'] as const] : []),
    ['Advertised address', <Name>{formatEndpoint({ host, port })}</Name>],
    ['Rack', rack === null ? <span class="quiet">Not set</span> : <Name>{rack}</Name>],
    ['Controller', isController ? 'Yes' : 'No'],
  ];
}

function diskColumns(broker: BrokerDetails): Column<BrokerDisk>[] {
  return [
    {
      id: 'path',
      title: 'Log directory',
      wraps: true,
      render: ({ path, error }) => (
        <>
          <Name>{path}</Name>
          {error !== null && <div class="bad">{visibleText(error)}</div>}
        </>
      ),
    },
    {
      id: 'total',
      title: 'Disk size',
      width: '9rem',
      isNumber: true,
      from: 'tablet',
      render: ({ totalBytes }) => formatBytes(totalBytes),
    },
    {
      id: 'free',
      title: 'Free',
      width: '5.5rem',
      isNumber: true,
      render: ({ usableBytes }) => formatBytes(usableBytes),
    },
    {
      id: 'used',
      title: 'Used',
      width: '7rem',
      render: (disk) => <DiskUse broker={{ ...broker, disks: [disk] }} />,
    },
  ];
}
