import type { TopicConsumer, TopicDetails } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { HistoryChart, HistoryCharts } from '../../components/history-chart.tsx';
import { Empty } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { Facts, Metrics, Page } from '../../components/page.tsx';
import { type Column, fieldColumn, Table } from '../../components/table.tsx';
import { type Tab, Tabs } from '../../components/tabs.tsx';
import { Age, Badge, NameLink } from '../../components/text.tsx';
import {
  Coverage,
  EmptyOrHidden,
  NEEDS_CLUSTER_PERMISSION,
  useLacksClusterPermission,
} from '../../components/visibility.tsx';
import { retentionText } from '../../model/config-meaning.ts';
import { formatByteRate, formatBytes, formatCount, formatRate, UNKNOWN } from '../../model/format.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { ConfigView } from '../config-view.tsx';
import { LAG_COLUMN, LAG_TIME_COLUMN, STATE_COLUMN } from '../groups/columns.tsx';
import { ProblemMessages } from '../problems.tsx';
import { RecordBrowser } from '../records/browser.tsx';
import { TopicActions } from './actions.tsx';
import { TopicDeadLetters } from './dead-letters.tsx';
import { Picture } from './picture/picture.tsx';
import { TopicRole } from './role.tsx';
import { useSchemaFacts } from './schemas.tsx';
import { tierFacts } from './tier.tsx';

const TABS: readonly Tab<TopicDetails>[] = [
  ['', 'Overview', (topic) => <TopicOverview topic={topic} />],
  ['records', 'Records', (topic) => <RecordBrowser topic={topic.name} partitions={topic.partitionList} />],
  ['partitions', 'Partitions', (topic) => <Picture topic={topic} />],
  ['consumers', 'Consumers', (topic) => <Consumers topic={topic} />],
  ['config', 'Configuration', (topic) => <ConfigView type="topic" name={topic.name} />],
];

/** The Records tab links here if it shows a consumer's dead letters. */
const DEAD_LETTERS_TAB: Tab<TopicDetails> = [
  'dead-letters',
  'Dead letters',
  ({ name }) => <TopicDeadLetters topic={name} />,
];

export function TopicPage({ params }: { params: Query }) {
  const { name = '', tab = '' } = params;
  const topic = useResource<TopicDetails>(buildUrl(['api', 'topics', name]));
  return (
    <Page
      title={name}
      parent={{ title: 'Topics', href: '/topics' }}
      actions={topic.data && <TopicActions topic={topic.data} />}
    >
      <Tabs
        label="Topic"
        tabs={tab === 'dead-letters' ? [...TABS, DEAD_LETTERS_TAB] : TABS}
        current={tab}
        path={['topics', name]}
        resource={topic}
      >
        {(tab === 'consumers' || tab === 'partitions') && <Coverage of={['groups']} />}
        {tab !== 'records' && <UnavailablePartitions count={topic.data?.unavailable} />}
        {tab !== 'records' && topic.data && <TopicRole topic={topic.data} />}
      </Tabs>
    </Page>
  );
}

function TopicOverview({ topic }: { topic: TopicDetails }) {
  const { name, underReplicated } = topic;
  const schemaFacts = useSchemaFacts(name);
  const sizeNote = topic.tier ? 'On disk, without replicas' : 'Without replicas';
  const lacksPermission = useLacksClusterPermission();
  const noRetention = topic.areConfigsHidden ? 'Requires DescribeConfigs permission on the topic' : UNKNOWN;
  return (
    <>
      <ProblemMessages problems={topic.problems} />
      <Metrics
        metrics={[
          recordsMetric(topic),
          {
            label: 'Size',
            value: formatBytes(topic.bytes),
            note: lacksPermission ? NEEDS_CLUSTER_PERMISSION : sizeNote,
          },
          {
            label: 'Written',
            value: formatRate(topic.recordsPerSecond),
            note: topic.bytesPerSecond === null ? undefined : formatByteRate(topic.bytesPerSecond),
          },
          { label: 'Last record', value: <Age time={topic.lastRecordAt} /> },
        ]}
      />
      <HistoryCharts>
        <HistoryChart title="Records written" series="records" topic={name} format={formatRate} />
        <HistoryChart title="Bytes written" series="bytes" topic={name} format={formatByteRate} />
        <HistoryChart title="Bytes read" series="bytesRead" topic={name} format={formatByteRate} />
      </HistoryCharts>
      <Facts
        facts={[
          ['Partitions', formatCount(topic.partitions)],
          [
            'Replicas',
            underReplicated === 0 ? (
              `${topic.replicationFactor} of each partition${topic.unavailable ? '' : ', all in sync'}`
            ) : (
              <Badge tone="warning">
                {topic.replicationFactor} of each partition; {underReplicated} partitions are under-replicated
              </Badge>
            ),
          ],
          ['Retention', topic.retention === null ? noRetention : retentionText(topic.retention)],
          ...tierFacts(topic.tier),
          ...schemaFacts,
          ['Id', <span class="mono">{topic.id}</span>],
        ]}
      />
    </>
  );
}

/** Brokers only know offsets, not record counts. Compaction leaves gaps, and each transaction marker uses an offset. */
function recordsMetric({ records, retention }: TopicDetails) {
  if (retention?.compacts && records !== null && records > 0) {
    return { label: 'Records', value: `≤ ${formatCount(records)}`, note: 'Fewer after compaction' };
  }
  return { label: 'Records', value: formatCount(records), note: 'Estimated from offsets' };
}

const CONSUMER_COLUMNS: readonly Column<TopicConsumer>[] = [
  fieldColumn('group', 'Group', {}, ({ group }) => <NameLink section="groups" name={group} />),
  STATE_COLUMN,
  LAG_COLUMN,
  { ...LAG_TIME_COLUMN, from: undefined },
];

function Consumers({ topic: { consumers, groups } }: { topic: TopicDetails }) {
  if (groups === null) return <Empty title="The groups are not known yet" />;
  if (consumers.length === 0) {
    return (
      <EmptyOrHidden
        of={['groups']}
        title="No group reads this topic"
        hiddenTitle="No group that you can see reads this topic"
      >
        <p class="quiet">Consumers without a group, such as this console, do not appear here.</p>
      </EmptyOrHidden>
    );
  }
  return (
    <Table
      label="Consumers"
      rows={consumers}
      columns={CONSUMER_COLUMNS}
      rowKey={({ group }) => group}
      defaultSort="-lag"
    />
  );
}
