/** Reads the values of all metrics from the state of a broker, and serves them. */

import type { Clock } from '../../../../common/base/clock.ts';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { eventLoopLoad } from '../../../../common/base/scheduling/event-loop.ts';
import { REDRIVE_SUFFIX } from '../../../../common/config-names/queues.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import { authenticatesRemoteClients } from '../../../config/listeners.ts';
import {
  type Family,
  family,
  labelText,
  type Metric,
  type Sample,
  SCRAPE,
  single,
} from '../../../http/metrics/exposition.ts';
import { metricsRoute } from '../../../http/metrics/route.ts';
import { RequestError } from '../../../http/request-error.ts';
import type { HttpRoute } from '../../../http/routes.ts';
import type { HttpSettings } from '../../../http/settings.ts';
import { type PartitionHealth, partitionHealth } from '../../../inspect/partition-health.ts';
import { changedPartitions } from '../../../metadata/delta.ts';
import { LEADER_RECOVERY, NO_LEADER, type TopicImage } from '../../../metadata/image.ts';
import type { TopicStatistics } from '../../../replication/statistics.ts';
import { readProcessStatistics } from '../../../system/process/process-statistics.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import type { BrokerStatus } from '../broker-status.ts';
import { METRICS } from './catalogue.ts';
import { clusterFamilies } from './cluster-metrics.ts';
import { type GroupLag, GroupLags, type PartitionLag } from './group-lag.ts';
import { quorumFamilies } from './quorum-metrics.ts';
import { knownHighWatermark, type ReplicaStats, replicaStats } from './replica-stats.ts';
import { StorageMetrics } from './storage-metrics.ts';

const QUANTILES = [0.5, 0.95, 0.99, 0.999];

/** Nothing is measured before the first scrape. */
export function nodeMetricsRoutes(
  context: HttpSettings & { readonly status: BrokerStatus; readonly clock: Clock },
): HttpRoute[] {
  const { status } = context;
  let collector: MetricsCollector | undefined;
  const collect = () => {
    if (status.services === undefined) throw new RequestError(503, 'STARTING', status.reason);
    collector ??= new MetricsCollector(status.services, status);
    return collector.collect();
  };
  // There are no metrics before the node has its services.
  const isPrivate = (): boolean =>
    status.services !== undefined && authenticatesRemoteClients(status.services.config());
  return [{ ...metricsRoute(collect, { ...context, isPrivate }), close: () => collector?.close() }];
}

class MetricsCollector {
  readonly #services: BrokerServices;
  readonly #status: BrokerStatus;
  readonly #budget: TurnBudget;
  readonly #lags: GroupLags;
  readonly #storage: StorageMetrics;
  readonly #eventLoopLoad = eventLoopLoad();
  readonly #unsubscribe: () => void;
  #uncleanElections = 0;

  constructor(services: BrokerServices, status: BrokerStatus) {
    this.#services = services;
    this.#status = status;
    this.#budget = TurnBudget.of(services.clock);
    this.#lags = new GroupLags(services);
    this.#storage = new StorageMetrics(services);
    const { quorum } = services;
    this.#unsubscribe = quorum.subscribe(({ changedTopics }) => {
      if (!quorum.isActiveController()) return;
      for (const change of changedTopics) {
        for (const { now, before } of changedPartitions(change)) {
          const isRecovering = now.leaderRecoveryState === LEADER_RECOVERY.RECOVERING;
          if (isRecovering && before?.leaderRecoveryState === LEADER_RECOVERY.RECOVERED) this.#uncleanElections++;
        }
      }
    });
  }

  close(): void {
    this.#unsubscribe();
  }

  /** Most samples are lazy: their values are read while the response is written. */
  async collect(): Promise<Iterable<Family>> {
    const ofFeatures = Promise.all(this.#services.features.map((feature) => feature.metrics?.() ?? []));
    const [lags, features, storage] = await Promise.all([this.#lags.read(), ofFeatures, this.#storage.read()]);
    return [
      ...(await processFamilies()),
      ...(await this.#brokerFamilies()),
      ...this.#listenerFamilies(),
      ...this.#stateFamilies(),
      ...this.#requestFamilies(),
      ...storage,
      ...clusterFamilies(this.#services),
      ...quorumFamilies(this.#services),
      ...this.#topicFamilies(),
      ...(await this.#partitionFamilies()),
      this.#clientFamily(),
      ...(await groupFamilies(lags, this.#budget)),
      this.#problemFamily(),
      ...features.flat(),
    ];
  }

  #problemFamily(): Family {
    const counts = { warning: 0, error: 0 };
    for (const { isError, count } of this.#services.problems.current()) counts[isError ? 'error' : 'warning'] += count;
    return family(METRICS.featureProblems, Object.entries(counts), ([level, count]) => [[level], count]);
  }

  async #brokerFamilies(): Promise<Family[]> {
    const { brokerId, quorum, replicas } = this.#services;
    const idle = 1 - this.#eventLoopLoad();
    const led = replicaStats(this.#services).filter(({ isLeader }) => isLeader);
    const healths = await this.#budget.map(SCRAPE, led, (each) => this.#healthOf(each));
    const address = quorum.image().brokers.get(brokerId)?.endpoints[0];
    return [
      single(METRICS.brokerState, this.#status.kafkaState),
      single(METRICS.ready, this.#status.phase === 'ready' ? 1 : 0),
      single(METRICS.leaders, led.length),
      single(METRICS.partitions, replicas.count),
      single(METRICS.underReplicated, healths.filter((each) => each.isUnderReplicated).length),
      single(METRICS.underMinIsrCount, healths.filter((each) => each.isUnderMinIsr).length),
      single(METRICS.atMinIsrCount, healths.filter((each) => each.isAtMinIsr).length),
      single(METRICS.streamedReplicas, countStreamedReplicas(led)),
      single(METRICS.isrShrinks, replicas.statistics.isrShrinks),
      single(METRICS.isrExpands, replicas.statistics.isrExpands),
      single(METRICS.uncleanElections, this.#uncleanElections),
      single(METRICS.networkIdle, idle),
      single(METRICS.handlerIdle, idle),
      family(METRICS.brokerInfo, address === undefined ? [] : [address], (each) => [
        [brokerId, formatEndpoint(each)],
        1,
      ]),
    ];
  }

  #healthOf({ topic, partition, state, commits }: ReplicaStats): PartitionHealth {
    const adding = this.#services.quorum.image().topics.byName.get(topic)?.partitions[partition]?.addingReplicas;
    const { replicas, inSyncReplicas: inSync } = state;
    // Only the leader knows which of the added replicas count toward its minimum.
    const spare = inSync.length - commits.effectiveMinIsr;
    return { ...partitionHealth({ replicas, inSync, adding }), isUnderMinIsr: spare < 0, isAtMinIsr: spare === 0 };
  }

  #listenerFamilies(): Family[] {
    const connections = this.#status.connections();
    const { authenticationFailures } = this.#services.auditLog;
    // Prometheus misses a counter's first increase unless it has seen the counter at 0.
    const listeners = new Set([...connections.keys(), ...authenticationFailures.keys()]);
    return [
      family(METRICS.connections, connections, ([listener, count]) => [[listener], count]),
      family(METRICS.authenticationFailures, listeners, (listener) => [
        [listener],
        authenticationFailures.get(listener) ?? 0,
      ]),
      family(METRICS.certificateExpiry, this.#status.certificateExpiries(), ([name, ms]) => [[name], ms / 1000]),
    ];
  }

  #stateFamilies(): Family[] {
    const limits = Object.entries(this.#services.stateLimits);
    return [
      family(METRICS.stateBytes, limits, ([kind, { usedBytes }]) => [[kind], usedBytes]),
      family(METRICS.stateLimit, limits, ([kind, { limitBytes }]) => [[kind], limitBytes]),
      family(METRICS.stateShortages, limits, ([kind, { shortages }]) => [[kind], shortages]),
    ];
  }

  #requestFamilies(): Family[] {
    const { requestStatistics, requestErrors, clock } = this.#services;
    const apis = requestStatistics.apis();
    const times = apis.flatMap(({ name, latency }): Sample[] => [
      ...latency
        .quantiles(QUANTILES, clock.monotonicMs())
        .map((ms, index): Sample => [labelText(METRICS.requestTime.labels, [name, QUANTILES[index]!]), ms]),
      [labelText(METRICS.requests.labels, [name]), latency.sumMs, '_sum'],
      [labelText(METRICS.requests.labels, [name]), latency.count, '_count'],
    ]);
    return [
      family(METRICS.requests, apis, ({ name, latency }) => [[name], latency.count]),
      family(METRICS.requestErrors, requestErrors.counts(), ({ request, error, count }) => [[request, error], count]),
      { metric: METRICS.requestTime, samples: times },
      family(METRICS.longTurns, Object.entries(requestStatistics.longTurns.counts), ([cause, count]) => [
        [cause],
        count,
      ]),
    ];
  }

  #topicFamilies(): Family[] {
    const { brokerId, quorum, replicas } = this.#services;
    const topics = [...replicas.statistics.topics];
    const ofTopic = (metric: Metric, read: (statistics: TopicStatistics) => number): Family =>
      family(metric, topics, ([topic, statistics]) => [[topic], read(statistics)]);
    const isReportedHere = ({ partitions }: TopicImage): boolean => {
      const leader = partitions[0]?.leader ?? NO_LEADER;
      return leader === NO_LEADER ? quorum.isActiveController() : leader === brokerId;
    };
    const reported = [...quorum.image().topics.byName.values()].filter(isReportedHere);
    return [
      ofTopic(METRICS.recordsIn, ({ recordsIn }) => recordsIn),
      ofTopic(METRICS.bytesIn, ({ bytesIn }) => bytesIn),
      ofTopic(METRICS.bytesOut, ({ bytesOut }) => bytesOut),
      ofTopic(METRICS.produceRequests, ({ produceRequests }) => produceRequests),
      ofTopic(METRICS.failedProduceRequests, ({ failedProduceRequests }) => failedProduceRequests),
      ofTopic(METRICS.fetchRequests, ({ fetchRequests }) => fetchRequests),
      ofTopic(METRICS.failedFetchRequests, ({ failedFetchRequests }) => failedFetchRequests),
      family(METRICS.topicPartitions, reported, ({ name, partitions }) => [[name], partitions.length]),
    ];
  }

  /** Only the leader reports a partition, so that sums over all brokers are right. Each broker reports the size of its logs. */
  async #partitionFamilies(): Promise<Family[]> {
    const all = await this.#budget.map(SCRAPE, replicaStats(this.#services), (partition) => ({
      partition,
      labels: labelText(METRICS.logSize.labels, [partition.topic, partition.partition]),
    }));
    const led = all.filter(({ partition }) => partition.isLeader);
    type Read = (partition: ReplicaStats) => number | undefined;
    function* known(partitions: typeof all, read: Read): Generator<Sample> {
      for (const { partition, labels } of partitions) {
        const value = read(partition);
        if (value !== undefined) yield [labels, value];
      }
    }
    const of = (metric: Metric, partitions: typeof all, read: Read): Family => ({
      metric,
      samples: known(partitions, read),
    });
    const flag = (metric: Metric, isSet: (partition: ReplicaStats) => boolean): Family =>
      of(metric, led, (partition) => (isSet(partition) ? 1 : 0));
    const inSync = ({ state }: ReplicaStats): number => state.inSyncReplicas.length;
    return [
      of(METRICS.logSize, all, ({ log }) => log?.size),
      flag(METRICS.underMinIsr, (each) => this.#healthOf(each).isUnderMinIsr),
      flag(METRICS.atMinIsr, (each) => this.#healthOf(each).isAtMinIsr),
      of(METRICS.replicas, led, (partition) => this.#healthOf(partition).replicationFactor),
      of(METRICS.endOffset, led, knownHighWatermark),
      of(METRICS.startOffset, led, ({ log }) => log?.startOffset),
      of(METRICS.leader, led, ({ state }) => state.leader),
      of(METRICS.replicaCount, led, ({ state }) => state.replicas.length),
      of(METRICS.inSync, led, inSync),
      flag(METRICS.leaderIsPreferred, ({ state }) => state.leader === state.replicas[0]),
      flag(METRICS.partitionUnderReplicated, (each) => this.#healthOf(each).isUnderReplicated),
    ];
  }

  #clientFamily(): Family {
    const values = this.#services.clientMetrics
      .clients()
      .flatMap(({ clientId, instanceId, metrics }) =>
        Array.from(metrics, ([name, value]) => ({ labels: [clientId, instanceId, name], value })),
      );
    return family(METRICS.clientMetric, values, ({ labels, value }) => [labels, value]);
  }
}

function countStreamedReplicas(led: readonly ReplicaStats[]): number {
  const followers = led.flatMap(({ leadership }) => leadership?.followers ?? []);
  return followers.filter(({ endStream }) => endStream !== undefined).length;
}

async function processFamilies(): Promise<Family[]> {
  const statistics = await readProcessStatistics();
  const known = (metric: Metric, value: number | undefined): Family[] =>
    value === undefined ? [] : [single(metric, value)];
  return [
    single(METRICS.cpuSeconds, statistics.cpuSeconds),
    single(METRICS.residentMemory, statistics.residentBytes),
    single(METRICS.startTime, statistics.startSeconds),
    ...known(METRICS.openFiles, statistics.openFiles),
    ...known(METRICS.diskRead, statistics.diskReadBytes),
    ...known(METRICS.diskWritten, statistics.diskWrittenBytes),
  ];
}

export async function groupFamilies(groups: readonly GroupLag[], budget: TurnBudget): Promise<Family[]> {
  const all: { readonly lag: PartitionLag; readonly labels: string }[] = [];
  for (const { groupId, partitions } of groups) {
    await budget.map(SCRAPE, partitions, (lag) =>
      all.push({ lag, labels: labelText(METRICS.lag.labels, [groupId, lag.topic, lag.partition]) }),
    );
  }
  function* known(field: 'committed' | 'records' | 'seconds'): Generator<Sample> {
    for (const { lag, labels } of all) if (lag[field] !== undefined) yield [labels, lag[field]];
  }
  return [
    family(METRICS.members, groups, ({ groupId, members }) => [[groupId], members]),
    { metric: METRICS.committed, samples: known('committed') },
    { metric: METRICS.committedSum, samples: sumsByTopic(groups, 'committed') },
    { metric: METRICS.lag, samples: known('records') },
    { metric: METRICS.lagSum, samples: sumsByTopic(groups, 'records') },
    { metric: METRICS.lagSeconds, samples: known('seconds') },
    { metric: METRICS.pendingDeadLetters, samples: pendingDeadLetters(groups) },
  ];
}

function* pendingDeadLetters(groups: readonly GroupLag[]): Generator<Sample> {
  for (const { groupId, partitions } of groups) {
    if (!groupId.endsWith(REDRIVE_SUFFIX)) continue;
    const owner = groupId.slice(0, -REDRIVE_SUFFIX.length);
    for (const { topic, partition, deadLetters } of partitions) {
      if (deadLetters !== undefined)
        yield [labelText(METRICS.pendingDeadLetters.labels, [owner, topic, partition]), deadLetters];
    }
  }
}

/** A topic has no sum if the value of one partition is unknown. */
function* sumsByTopic(groups: readonly GroupLag[], field: 'committed' | 'records'): Generator<Sample> {
  for (const { groupId, partitions } of groups) {
    const sums = new Map<string, number>();
    for (const lag of partitions) sums.set(lag.topic, (sums.get(lag.topic) ?? 0) + (lag[field] ?? Number.NaN));
    for (const [topic, sum] of sums)
      if (!Number.isNaN(sum)) yield [labelText(METRICS.lagSum.labels, [groupId, topic]), sum];
  }
}
