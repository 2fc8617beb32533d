import type { GroupDetails } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { HistoryChart, HistoryCharts } from '../../components/history-chart.tsx';
import { Message } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { type Fact, Facts, Metrics, Page, Section } from '../../components/page.tsx';
import { type Tab, Tabs } from '../../components/tabs.tsx';
import { Age, Link, Name } from '../../components/text.tsx';
import { Coverage } from '../../components/visibility.tsx';
import { formatCount, formatDuration, formatShort, plural } from '../../model/format.ts';
import { lagReasons } from '../../model/lag-reasons.ts';
import { buildUrl, type Query } from '../../model/url.ts';
import { ConfigView } from '../config-view.tsx';
import { ProblemMessages } from '../problems.tsx';
import { GroupActions } from './actions.tsx';
import { StateBadge } from './columns.tsx';
import { PendingDeadLetters } from './dead-letters.tsx';
import { Members } from './members.tsx';
import { GroupPartitions } from './partitions.tsx';
import { RedriveNote } from './redrive.tsx';
import { StuckPartitions } from './stuck.tsx';

const tabsOf = (isQueue: boolean): readonly Tab<GroupDetails>[] => [
  ['', 'Overview', (group) => <GroupOverview group={group} />],
  ['members', isQueue ? 'Workers' : 'Members', (group) => <Members group={group} />],
  ['config', 'Configuration', (group) => <ConfigView type="group" name={group.id} />],
];

export function GroupPage({ params }: { params: Query }) {
  const { id = '', tab = '' } = params;
  const group = useResource<GroupDetails>(buildUrl(['api', 'groups', id]));
  return (
    <Page
      title={id}
      parent={{ title: 'Groups', href: '/groups' }}
      actions={group.data && <GroupActions group={group.data} />}
    >
      <Tabs
        label="Group"
        tabs={tabsOf(group.data?.type === 'share')}
        current={tab}
        path={['groups', id]}
        resource={group}
      >
        {tab !== 'config' && <Coverage of={['topics']} />}
      </Tabs>
    </Page>
  );
}

function GroupOverview({ group }: { group: GroupDetails }) {
  const { id, lag, lagSeconds, members, partitionList } = group;
  if (group.redriveOf !== undefined) {
    return (
      <>
        <RedriveNote owner={group.redriveOf} />
        <Section title="Partitions">
          <GroupPartitions group={group} />
        </Section>
      </>
    );
  }
  if (group.type === 'share') return <QueueGroupOverview group={group} />;
  if (group.otherProtocol !== null && partitionList.length === 0) {
    return (
      <>
        <Facts facts={factsOf(group)} />
        <Section title="Members">
          <Members group={group} />
        </Section>
      </>
    );
  }
  const behind = partitionList.filter((partition) => (partition.lag ?? 0) > 0).length;
  return (
    <>
      <UnavailablePartitions count={partitionList.filter(({ unavailable }) => unavailable !== undefined).length} />
      <ProblemMessages problems={group.problems} />
      <PendingDeadLetters group={group} />
      <StuckPartitions group={group} />
      {lagReasons(group, Date.now()).map(({ tone, cause, advice, link }) => (
        <Message key={advice} tone={tone}>
          <p>{cause}</p>
          <p class="quiet">{advice}</p>
          {link && (
            <p>
              <Link href={link.href}>{link.text}</Link>
            </p>
          )}
        </Message>
      ))}
      <Metrics
        metrics={[
          {
            label: 'Lag',
            value: formatCount(lag),
            note: behind === 0 ? 'Unconsumed records' : `Unconsumed records in ${plural(behind, 'partition')}`,
          },
          { label: 'Behind by', value: formatDuration(lagSeconds), note: 'Age of the oldest unread record' },
          { label: 'Members', value: formatCount(members) },
          {
            label: 'Partitions',
            value: formatCount(partitionList.length),
            note: `Across ${plural(group.topics.length, 'topic')}`,
          },
        ]}
      />
      <HistoryCharts>
        <HistoryChart title="Lag in records" series="lag" group={id} format={formatShort} />
        <HistoryChart title="Time lag" series="lagSeconds" group={id} format={formatDuration} />
      </HistoryCharts>
      <Facts facts={factsOf(group)} />
      <Section title="Partitions">
        <GroupPartitions group={group} />
      </Section>
    </>
  );
}

/** A share group has no committed offsets, and several of its workers can share a partition. */
function QueueGroupOverview({ group }: { group: GroupDetails }) {
  const { id, lag, lagSeconds, members, partitionList } = group;
  return (
    <>
      <UnavailablePartitions count={partitionList.filter(({ unavailable }) => unavailable !== undefined).length} />
      <ProblemMessages problems={group.problems} />
      <Message tone="quiet">
        <p>
          This share group is a queue. Its workers acknowledge each job separately.{' '}
          <Link href={buildUrl(['queues', id])}>Show the queue</Link>
        </p>
      </Message>
      <Metrics
        metrics={[
          { label: 'Unfinished jobs', value: formatCount(lag), note: 'Waiting, running or to be retried' },
          { label: 'Oldest job', value: formatDuration(lagSeconds), note: 'Age of the oldest unfinished job' },
          { label: 'Workers', value: formatCount(members) },
          {
            label: 'Partitions',
            value: formatCount(partitionList.length),
            note: `Across ${plural(group.topics.length, 'topic')}`,
          },
        ]}
      />
      <HistoryCharts>
        <HistoryChart title="Unfinished jobs" series="lag" group={id} format={formatShort} />
        <HistoryChart title="Age of the oldest job" series="lagSeconds" group={id} format={formatDuration} />
      </HistoryCharts>
      <Facts facts={factsOf(group)} />
      <Section title="Partitions">
        <GroupPartitions group={group} />
      </Section>
    </>
  );
}

function factsOf({ state, isStuck, type, otherProtocol, assignor, coordinator, lastRebalance }: GroupDetails): Fact[] {
  const facts: Fact[] = [
    ['State', <StateBadge state={state} isStuck={isStuck} />],
    ['Protocol', otherProtocol === null ? type : `${otherProtocol} (not a consumer group)`],
  ];
  if (assignor !== null) facts.push(['Assignor', <Name>{assignor}</Name>]);
  if (coordinator !== null) {
    facts.push(['Coordinator', <Link href={buildUrl(['brokers', String(coordinator)])}>Broker {coordinator}</Link>]);
  }
  if (type === 'share' && lastRebalance === null) return facts;
  facts.push([
    'Last rebalance',
    lastRebalance === null ? (
      'Unknown. Only Sluice brokers report it, and only for rebalances since the last coordinator change.'
    ) : (
      <>
        <Age time={lastRebalance.at} />: <Name>{lastRebalance.reason}</Name>
      </>
    ),
  ]);
  return facts;
}
