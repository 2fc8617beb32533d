/** Generates docs/metrics.md from the declared metrics. */
import type { Metric } from '../src/server/http/metrics/exposition.ts';
import { isAboutMirrors, isAboutTier, METRICS } from '../src/server/node/http/metrics/catalogue.ts';
import { MAX_LOOKUP_WAIT_MS } from '../src/server/node/http/metrics/lookups.ts';
import { MAX_MEASURED_SHARE_PARTITIONS } from '../src/server/node/http/metrics/queue-metrics.ts';
import { writeGenerated } from './generated-page.ts';

const HEAD = `# Metrics

Prometheus and load balancers can watch a broker without an exporter. This page shows how, and lists all alerts and metrics.
\`sluice start\` serves metrics and health checks over HTTP, on localhost and a port 1000 below that of the broker:

\`\`\`sh
curl localhost:8092/metrics         # for Prometheus, also in the OpenMetrics format
curl localhost:8092/health/ready    # 200 while the broker serves clients, otherwise 503 with the reason
curl localhost:8092/health/quorum   # 200 while there is an active controller, otherwise 503 with the reason; lists the voters
curl localhost:8092/health/caught-up # like ready, but after a start only when its replicas are in sync; for rolling restarts
curl localhost:8092/health/live     # 200 while the process responds
\`\`\`

Use \`/health/ready\` for load balancers, and \`/health/quorum\` for alerts: brokers serve clients without a controller too.

\`sluice.http.listener\` sets another address, for example \`10.0.0.1:8092\` for a Prometheus server on another machine, or \`none\`.

\`\`\`yaml
scrape_configs:
  - job_name: sluice
    static_configs:
      - targets: ['10.0.0.1:8092', '10.0.0.2:8092', '10.0.0.3:8092']
\`\`\`

The names are those of Strimzi's rules for Kafka's JMX metrics, and of kafka_exporter, so their Grafana dashboards work. You need no
exporter. The leader of a partition reports its offsets and replicas, and the coordinator of a group reports its lag, so sums over
all brokers are right. The panels about the JVM (heap, garbage collection, threads) stay empty.

A scrape never waits for replication, so the offsets of groups include commits that are not replicated yet. Free space, the age of
records, and the ends of partitions on other brokers must be looked up. A scrape gives these lookups ${MAX_LOOKUP_WAIT_MS} ms, and then uses the last
known values. Later scrapes do not wait for a lookup that still hangs.

A figure that is unknown is absent, and so is a sum that would include it. A lag needs a leader that responds, and a new leader
knows its high watermark only after a moment. After a clean start, a partition with one replica has no offsets, size and lag until the
broker has [checked its log](internals/storage.md#late-opening).

The coordinator of a [queue](queues.md#watch-a-queue) looks up its counts at the leaders in the same way, also while it has no workers.
One broker reports at most ${MAX_MEASURED_SHARE_PARTITIONS} partitions of queues. No label contains a key, a worker or the reason of a failure.

## Alerts and dashboard

| File | Use |
|---|---|
| [alerts.yaml](../deploy/monitoring/alerts.yaml) | Add it to \`rule_files\` of Prometheus. |
| [dashboard.json](../deploy/monitoring/dashboard.json) | Import it in Grafana. |

Both tell clusters apart by the label \`job\`, whose value must contain \`sluice\`. Scrape dedicated controllers too, because only the active
one reports brokers that are down and offline partitions. [A compose file](containers.md) starts all of it with three nodes.

Trust stores and the certificate of the HTTP listener have no metric for their expiry. The rules and queries work with Prometheus 2.34.
Newer versions and Grafana itself are untested.

One cause can fire several alerts: begin with nodes and disks.

| Alert | Fires when | Remedy |
|---|---|---|
| \`SluiceNotScraped\` | Prometheus has had no target in a job with \`sluice\` in its name for 5 minutes | Correct the job. Until then, no alert reports a node that is down. |
| \`SluiceClusterDown\` | no node gives metrics, for 1 minute | Start the nodes, or check the network of Prometheus. |
| \`SluiceNodeDown\` | a node gives no metrics, for 2 minutes | Start it. If it runs, check \`sluice.http.listener\` and [the token](#who-can-read-them). |
| \`SluiceNodeNotReady\` | a node runs but serves no clients, for 5 minutes | Its \`/health/ready\` gives the reason. |
| \`SluiceBrokerDown\` | the cluster continues without a broker, for 2 minutes | Start or reconnect it, or [remove it](operations.md#adding-removing-and-balancing-brokers). |
| \`SluiceControllerDown\` | a voter does not fetch, for 2 minutes | Start or reconnect it, and stop no other meanwhile. |
| \`SluiceNoActiveController\` | no node knows an active controller, for 1 minute | Start a majority of the controllers or ZooKeeper servers. If their data is gone, see [a lost majority](recovery.md#a-lost-majority). |
| \`SluicePartitionsOffline\` | partitions have no leader, for 1 minute | Start the brokers of their replicas. An [unclean election](operations.md#what-happens-when-a-broker-fails) is the last resort, and may lose records. |
| \`SluicePartitionsUnderMinIsr\` | partitions refuse \`acks=all\`, for 1 minute | Start the brokers that are down. A lower \`min.insync.replicas\` lets writes continue with fewer copies. |
| \`SluicePartitionsUnderReplicated\` | replicas are out of sync, for 10 minutes | Start the brokers that are down, or check disks and network. A long move of replicas fires it too. |
| \`SluiceUncleanElection\` | a replica that was not in sync became a leader in the last 15 minutes | When the former leader returns, it logs \`Copied committed records\` with a copy of what was lost. |
| \`SluiceDiskSpaceLow\` | less than 15% of a disk is free, for 5 minutes | Enlarge it, shorten retention, or move replicas. \`sluice cluster log-dirs\` shows the sizes. |
| \`SluiceDiskFull\` | a log directory refuses records, for 1 minute | [Free some space](operations.md#a-full-or-failing-disk). Writes resume by themselves. |
| \`SluiceLogDirectoryOffline\` | a log directory has failed, for 1 minute | [Repair or replace the disk](operations.md#a-full-or-failing-disk), and restart the broker. |
| \`SluiceCompactionFailed\` | compaction skips a log, for 5 minutes | The line \`Cannot compact a log\` names it and the error. See [damaged files](recovery.md#damaged-files). A restart tries again. |
| \`SluiceRequestsFail\` | responses keep reporting failed disks, corrupt records, too few replicas, timeouts or defects, for 5 minutes | Look up the label \`error\` in [Troubleshooting](troubleshooting.md#requests-fail), and run \`sluice doctor\`. |
| \`SluiceLoginsFail\` | more than 6 logins a minute fail on a listener, for 5 minutes | The lines \`Authentication failed\` and \`TLS handshake failed\` name the client. Correct it, or block its address. |
| \`SluiceCertificateExpires\` | a certificate of a listener has less than 14 days left | Replace [the key store](security.md#tls-ssl); no restart is needed. Lower the limit if your certificates are renewed later than that. |
| \`SluiceConsumerGroupFallsBehind\` | a group is more than 10 minutes behind in a topic, and has not been catching up for 5 minutes | \`sluice groups describe GROUP\` shows where. Start, repair or add consumers, or delete a group that nobody needs. |
| \`SluiceQueueJobsWait\` | the next job of a queue is more than 10 minutes old, for 5 minutes | \`sluice queues describe GROUP\` shows workers and failures. Start, repair or add workers. Raise the limit for queues that work off large batches. |
| \`SluiceQueueJobsDied\` | jobs were rejected or failed their last attempt in the last 15 minutes | \`sluice queues dead-letters GROUP\` shows why. Remove the cause, and run \`sluice queues redrive GROUP\`. |
| \`SluiceDeadLettersNotWritten\` | dead letters cannot be written, for 2 minutes | \`sluice doctor\` gives the cause and its remedy. None is lost, but the queue stops when too many wait. |
| \`SluiceFeatureFails\` | [a feature cannot do its work](troubleshooting.md#a-feature-cannot-do-its-work), for 5 minutes | \`sluice doctor\` gives the cause and its remedy. |
| \`SluiceUploadsBehind\` | uploads to [object storage](tiered-storage.md#what-to-watch) fail, or a segment has waited for 15 minutes, for 5 minutes | \`sluice tier status\` gives the cause. No record is lost, but the disks fill up meanwhile. |
| \`SluiceUploadsFillDisk\` | a disk will be full within 30 minutes while uploads fail or wait, or followers keep segments, for 1 minute | \`sluice tier status\` gives the cause. Meanwhile, enlarge the disk or slow the producers down. |
| \`SluiceFollowersKeepSegments\` | followers do not find uploaded segments in their broker's store, or it has none, for 5 minutes | \`sluice tier status\` gives the cause. Until it is removed, the disk of this broker fills up. |
| \`SluiceMirrorBehind\` | a [mirror](mirroring.md) is more than 300 seconds behind, waits for its source or has failed, for 5 minutes | \`sluice mirrors describe\` gives the reason. |
| \`SluiceBackupOld\` | the newest [automatic backup](backup.md#automatic-backups) is older than three intervals, for 1 minute | \`sluice doctor\` names the reason. |
| \`SluiceTierCacheDiskFull\` | the disk of the cache has no room, so old records cannot be read, for 1 minute | Free some space, or set \`sluice.remote.storage.cache.dir\`. |
| \`SluiceRemoteObjectCorrupt\` | a read has found an object corrupt or missing in the last 15 minutes | \`sluice doctor\` names it. Put back an intact copy, or move the consumers past its offsets. |
| \`SluiceTierShared\` | a broker removes nothing, because its store has objects of another cluster with the same ids, for 1 minute | Stop a clone of the disks at once. \`sluice doctor\` names an object and the remedy. |
| \`SluiceTieredLogLost\` | a partition has lost all replicas, and only the store has its earlier records, for 1 minute | Restore them before \`retention.ms\` has passed. \`sluice doctor\` gives the command. |

## Who can read them

Without a token, metrics need no login: let only trusted hosts reach them. On the loopback interface, requests then need a host name such
as \`localhost\`, so that web pages cannot read the responses. Requests that a [proxy of the console](console.md#behind-a-proxy) forwards
are refused.

\`\`\`properties
sluice.http.metrics.token=A-LONG-RANDOM-TEXT
\`\`\`

With this option, \`/metrics\` needs the header \`Authorization: Bearer A-LONG-RANDOM-TEXT\`. Prometheus sends it if its job has
\`authorization: { credentials_file: FILE }\`. Add [TLS](console.md#tls), or the token can be read on the network. Health checks never
need the token.

## Metrics of clients

Producers and consumers send their own metrics if you ask for them (KIP-714). Sluice's client, Java clients from 3.7 on and librdkafka from
2.6 on do so without a change. \`kafka_client_metric\` then has the last values of each client, for example why a producer is slow:

\`\`\`sh
sluice config alter client-metrics producers --set metrics=org.apache.kafka.producer. --set interval.ms=10000
curl -s localhost:8092/metrics | grep producer.request.latency.avg
\`\`\`

The page Clients of the [web console](console.md) shows the bottleneck of each, the slowest first.

\`match\` selects clients, as in \`--set match=client_id=billing.*\`. Apache Kafka's \`kafka-client-metrics.sh\` works too. A broker has the
values of the clients that send theirs to it, up to 100 for each.
`;

function table(metrics: readonly Metric[]): string {
  const rows = metrics.map(({ name, type, labels, help }) => {
    const labelNames = labels.map((label) => `\`${label}\``).join(', ');
    return `| \`${name}\` | ${type} | ${labelNames} | ${help} |`;
  });
  return ['| Metric | Type | Labels | Meaning |', '|---|---|---|---|', ...rows].join('\n');
}

const isAboutGroups = ({ name }: Metric): boolean => name.startsWith('kafka_consumergroup_');
const isAboutQueues = ({ name }: Metric): boolean => name.startsWith('sluice_queue_');
const isAboutQuorum = ({ name }: Metric): boolean => /^(sluice_quorum|kafka_server_raftmetrics)_/.test(name);
const isAboutDisks = ({ name }: Metric): boolean => /^(sluice_log_|kafka_log_log(cleaner)?manager_)/.test(name);
const isAboutSchemas = ({ name }: Metric): boolean => name.startsWith('sluice_schema_');
const isAboutTopics = (metric: Metric): boolean =>
  metric.labels[0] === 'topic' && !isAboutSchemas(metric) && !isAboutTier(metric);

const all: readonly Metric[] = Object.values(METRICS);
const sections = {
  'Topics and partitions': all.filter(isAboutTopics),
  'Consumer groups': all.filter(isAboutGroups),
  Queues: all.filter(isAboutQueues),
  Schemas: all.filter(isAboutSchemas),
  'Tiered storage': all.filter(isAboutTier),
  Mirrors: all.filter(isAboutMirrors),
  Controllers: all.filter(isAboutQuorum),
  'Disks and compaction': all.filter(isAboutDisks),
  Broker: all.filter(
    (metric) =>
      ![
        isAboutTopics,
        isAboutGroups,
        isAboutQueues,
        isAboutSchemas,
        isAboutTier,
        isAboutMirrors,
        isAboutQuorum,
        isAboutDisks,
      ].some((is) => is(metric)),
  ),
};
const text = [HEAD, ...Object.entries(sections).map(([title, metrics]) => `## ${title}\n\n${table(metrics)}\n`)].join(
  '\n',
);

writeGenerated('docs/metrics.md', text);
