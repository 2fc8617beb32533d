import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import type { Overview, Problem, Quorum, Voter } from '../../api/api-types.ts';
import { LIVE_REFRESH_MS, useResource } from '../browser/resource.ts';
import { HistoryChart, HistoryCharts } from '../components/history-chart.tsx';
import { Loaded, Message } from '../components/messages.tsx';
import { Metrics, Page, Section } from '../components/page.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Badge, Link, Name, type Tone } from '../components/text.tsx';
import {
  Coverage,
  NEEDS_CLUSTER_PERMISSION,
  useLacksClusterPermission,
  useSeesAll,
} from '../components/visibility.tsx';
import {
  formatByteRate,
  formatBytes,
  formatCount,
  formatDuration,
  formatRate,
  formatShort,
  plural,
} from '../model/format.ts';
import { visibleText } from '../model/visible-text.ts';
import { BROKER_COLUMNS } from './brokers/columns.tsx';
import { Problems } from './problems.tsx';

/** On the overview, the address column is shown even on small screens. */
const UNSORTED_BROKERS = BROKER_COLUMNS.map(({ sortBy: _, from, ...column }) => ({
  ...column,
  from: column.id === 'address' ? undefined : from,
}));

export function OverviewPage() {
  const overview = useResource<Overview>('/api/overview', LIVE_REFRESH_MS);
  const problems = useResource<Problem[]>('/api/problems');
  const quorum = useResource<Quorum>('/api/quorum');
  return (
    <Page title="Overview">
      <Coverage of={['topics', 'groups']} />
      <Loaded resource={overview}>
        {(cluster) => (
          <>
            <ClusterMetrics cluster={cluster} />
            <Problems problems={problems} overview={overview} quorum={quorum.data} />
            <HistoryCharts>
              <HistoryChart title="Records written" series="records" format={formatShortRate} />
              <HistoryChart title="Bytes written" series="bytes" format={formatByteRate} />
              <HistoryChart title="Bytes read" series="bytesRead" format={formatByteRate} />
              <HistoryChart title="Lag of all groups" series="lag" format={formatShort} />
              <HistoryChart title="Max time lag" series="lagSeconds" format={formatDuration} />
            </HistoryCharts>
            <Section title="Brokers" aside={<Bootstrap addresses={cluster.bootstrap} />}>
              <Table
                label="Brokers"
                rows={cluster.brokers}
                columns={UNSORTED_BROKERS}
                rowKey={({ id }) => String(id)}
              />
            </Section>
            <Loaded resource={quorum}>{(found) => <Controllers quorum={found} />}</Loaded>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function formatShortRate(value: number | null): string {
  return value === null ? formatShort(value) : `${formatShort(value)}/s`;
}

function ClusterMetrics({ cluster }: { cluster: Overview }) {
  const { unavailablePartitions: offline, underReplicatedPartitions: behind } = cluster;
  const seesAllTopics = useSeesAll('topics');
  const seesAllLag = useSeesAll('topics', 'groups');
  const lacksPermission = useLacksClusterPermission();
  const allClear = (text: string): string => (seesAllTopics ? text : 'Among the partitions visible to you');
  return (
    <Metrics
      metrics={[
        {
          label: 'Written',
          value: formatRate(cluster.recordsPerSecond),
          note: cluster.bytesPerSecond === null ? undefined : formatByteRate(cluster.bytesPerSecond),
        },
        {
          label: 'Lag',
          value: formatCount(cluster.groups === 0 && !seesAllLag ? null : cluster.lag),
          note:
            cluster.lag === null && offline > 0 ? (
              'Unknown during the outage'
            ) : cluster.groups === null ? undefined : (
              <Link href="/groups?sort=-lag">
                {plural(cluster.groups, 'group')}
                {!seesAllLag && ' visible to you'}
              </Link>
            ),
        },
        {
          label: 'Topics',
          value: formatCount(cluster.topics),
          note: `${plural(cluster.partitions, 'partition')}${seesAllTopics ? ', including internal ones' : ' visible to you'}`,
        },
        {
          label: 'Size on disk',
          value: formatBytes(cluster.bytes),
          note: lacksPermission ? NEEDS_CLUSTER_PERMISSION : plural(cluster.brokers.length, 'broker'),
        },
        {
          label: 'Unavailable',
          value: formatCount(offline),
          note: offline === 0 ? allClear('Every partition has a leader') : 'Partitions without a working leader',
          tone: offline === 0 ? undefined : 'bad',
        },
        {
          label: 'Not in sync',
          value: formatCount(behind),
          note:
            behind > 0
              ? 'Under-replicated partitions'
              : offline > 0
                ? 'Among the available partitions'
                : allClear('All replicas are in sync'),
          tone: behind === 0 ? undefined : 'warning',
        },
      ]}
    />
  );
}

function Controllers({ quorum: { problem, voters } }: { quorum: Quorum }) {
  const lacksPermission = useLacksClusterPermission();
  if (problem === null && voters.length === 0 && !lacksPermission) return null;
  return (
    <Section title="Controllers">
      {lacksPermission && <p class="quiet">{NEEDS_CLUSTER_PERMISSION}.</p>}
      {problem !== null && <Message tone="bad">Metadata updates are blocked: {visibleText(problem)}.</Message>}
      {voters.length > 0 && (
        <Table label="Controllers" rows={voters} columns={VOTER_COLUMNS} rowKey={({ id }) => String(id)} />
      )}
    </Section>
  );
}

const VOTER_STATES: Readonly<Record<Voter['state'], readonly [Tone, string]>> = {
  leader: ['good', 'Active'],
  follower: ['quiet', 'Follower'],
  behind: ['warning', 'Behind'],
  silent: ['bad', 'Not fetching'],
  waiting: ['warning', 'No leader'],
  unknown: ['bad', 'Unknown'],
};

const VOTER_COLUMNS: readonly Column<Voter>[] = [
  { id: 'id', title: 'Node', width: '5rem', render: ({ id }) => String(id) },
  {
    id: 'state',
    title: 'State',
    render: ({ state }) => <Badge tone={VOTER_STATES[state][0]}>{VOTER_STATES[state][1]}</Badge>,
  },
  {
    id: 'address',
    title: 'Address',
    from: 'tablet',
    render: ({ host, port }) => host !== null && port !== null && <Name>{formatEndpoint({ host, port })}</Name>,
  },
  {
    id: 'end',
    title: 'End offset',
    width: '8rem',
    isNumber: true,
    from: 'tablet',
    render: ({ logEndOffset }) => formatCount(logEndOffset),
  },
  { id: 'lag', title: 'Lag', width: '7rem', isNumber: true, render: ({ lag }) => formatCount(lag) },
];

/** Shows the value that applications should use for bootstrap.servers. */
function Bootstrap({ addresses }: { addresses: string }) {
  return (
    <span class="quiet">
      Clients connect to <Name>{addresses.replaceAll(',', ', ')}</Name>
    </span>
  );
}
