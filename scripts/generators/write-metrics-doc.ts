/** Generates docs/reference/metrics.md from the declared metrics. */
import type { Metric } from '../../src/server/http/metrics/exposition.ts';
import { isAboutMirrors, isAboutTier, METRICS } from '../../src/server/node/http/metrics/catalogue.ts';
import { MAX_LOOKUP_WAIT_MS } from '../../src/server/node/http/metrics/lookups.ts';
import { MAX_MEASURED_SHARE_PARTITIONS } from '../../src/server/node/http/metrics/queue-metrics.ts';
import { writeGenerated } from './generated-page.ts';

const HEAD = `# Monitoring and metrics

Each broker has built-in Prometheus metrics and health checks, so you do not need an exporter. There is no JMX port to enable,
because Sluice does not run on a JVM. This page explains how to
monitor a cluster and lists every alert and metric. By default, \`sluice start\` serves these HTTP endpoints on localhost,
on the broker port minus 1000:

\`\`\`sh
curl localhost:8092/metrics         # for Prometheus, also in the OpenMetrics format
curl localhost:8092/health/ready    # 200 while the broker serves clients, otherwise 503 with the reason
curl localhost:8092/health/quorum   # 200 while there is an active controller, otherwise 503 with the reason; lists the voters
curl localhost:8092/health/caught-up # like ready, but also waits for replicas to be in sync and coordinators to load; for rolling restarts
curl localhost:8092/health/live     # 200 while the process responds
\`\`\`

Use \`/health/ready\` for load balancer health checks. Use \`/health/quorum\` only for alerting, because brokers keep serving
clients when there is no active controller.

To let a Prometheus server on another machine scrape the broker, set \`sluice.http.listener\` to a reachable address such
as \`10.0.0.1:8092\`. Set it to \`none\` to disable the HTTP listener.

\`\`\`yaml
scrape_configs:
  - job_name: sluice
    static_configs:
      - targets: ['10.0.0.1:8092', '10.0.0.2:8092', '10.0.0.3:8092']
\`\`\`

Metric names match those of kafka_exporter and of Strimzi's JMX exporter rules, so Grafana dashboards built for either
work with Sluice. JVM panels (heap, garbage collection, threads) stay empty. Partition offsets and replica counts are
reported by the partition leader, and consumer lag by the group coordinator, so you can sum them across brokers without
double counting.

A scrape never waits for replication, so consumer group offsets can include commits that have not been replicated yet.
Some values require a lookup: free disk space, record age, and the end offsets of partitions on other brokers. A scrape
waits up to ${MAX_LOOKUP_WAIT_MS} ms for these lookups and then falls back to the last known values. Later scrapes do not wait for a
lookup that is still stuck.

If a value is unknown, the metric is omitted, along with any sum that would include it. For example, consumer lag is
unknown while the partition leader is unreachable, and briefly after an election, until the new leader learns its high
watermark. After a clean restart, a single-replica partition reports no offsets, size or lag until the broker has
[checked its log](../internals/storage.md#lazy-log-loading).

For a [queue](../guides/queues.md#monitor-a-queue), the group coordinator looks up job counts on the partition leaders in the same
way, even if the queue has no workers. Each broker reports at most ${MAX_MEASURED_SHARE_PARTITIONS} queue partitions. Labels never contain job
keys, worker IDs or failure reasons.

## Alerts and dashboard

| File | How to use it |
|---|---|
| [alerts.yaml](../../deploy/monitoring/alerts.yaml) | Add this file to \`rule_files\` in your Prometheus configuration. |
| [dashboard.json](../../deploy/monitoring/dashboard.json) | Import this file into Grafana. |

The alert rules and the dashboard identify a cluster by its \`job\` label, which must contain \`sluice\`. Scrape dedicated
controllers as well as brokers, because only the active controller reports failed brokers and offline partitions. The
example [Compose file](../guides/containers.md) starts a three-node cluster with this monitoring setup.

There is no expiration metric for certificates in truststores. The rules and queries are tested with Prometheus 2.34.
They have not been tested with newer Prometheus versions or in Grafana itself.

A single failure can trigger several alerts, so investigate node and disk alerts first.

| Alert | Condition | What to do |
|---|---|---|
| \`SluiceNotScraped\` | For 5 minutes, Prometheus has had no target in a job whose name contains \`sluice\`. | Fix the scrape job. Until you do, node failures will not trigger alerts. |
| \`SluiceClusterDown\` | Scrapes of every node have failed for 1 minute. | Start the nodes, or check that Prometheus can reach them. |
| \`SluiceNodeDown\` | Scrapes of a node have failed for 2 minutes. | Start the node. If it is already running, check \`sluice.http.listener\` and the [metrics token](#securing-the-metrics-endpoint). |
| \`SluiceNodeNotReady\` | A running node has been unable to serve clients for 5 minutes. | Query the node's \`/health/ready\` endpoint for the reason. |
| \`SluiceBrokerDown\` | A broker has been missing from the cluster for 2 minutes. | Start the broker, restore its connectivity, or [decommission it](../runbooks/operations.md#adding-removing-and-balancing-brokers). |
| \`SluiceControllerDown\` | A controller quorum voter has not fetched metadata for 2 minutes. | Start the controller or restore its connectivity. Do not stop any other controller in the meantime. |
| \`SluiceNoActiveController\` | No node has seen an active controller for 1 minute. If brokers are down too, writes have probably stopped. | Start a majority of the controllers or ZooKeeper servers. If their data is lost, see [recovering from quorum loss](../runbooks/recovery.md#recover-a-lost-controller-quorum). |
| \`SluicePartitionsOffline\` | Partitions have had no leader for 1 minute. | Start the brokers that host the partitions' replicas. Use an [unclean leader election](guarantees.md#leader-election-and-unclean-leader-election) only as a last resort, because it can lose records. |
| \`SluicePartitionsUnderMinIsr\` | Partitions have had too few in-sync replicas to accept \`acks=all\` writes for 1 minute. | Start the brokers that are down. Lowering \`min.insync.replicas\` allows writes to continue with less redundancy. |
| \`SluicePartitionsUnderReplicated\` | Partitions have been under-replicated for 10 minutes. | Start the brokers that are down, or check the disks and the network. |
| \`SluiceUncleanElection\` | An out-of-sync replica was elected leader in the last 15 minutes. | When the former leader rejoins, it saves a copy of the lost records. Search its log for \`Copied committed records\`. |
| \`SluiceDiskSpaceLow\` | A disk has had less than 15% free space for 5 minutes. | Expand the disk, reduce retention, or reassign replicas. \`sluice cluster log-dirs\` shows disk usage. |
| \`SluiceDiskFull\` | A full log directory has been rejecting writes for 1 minute. | [Free up disk space](../runbooks/operations.md#a-full-or-failing-disk). Writes resume automatically. |
| \`SluiceLogDirectoryOffline\` | A log directory has been offline for 1 minute. | [Repair or replace the disk](../runbooks/operations.md#a-full-or-failing-disk), then restart the broker. |
| \`SluiceCompactionFailed\` | The log cleaner has been skipping a partition for 5 minutes. | Search the broker log for \`Cannot compact a log\` to find the partition and the error. See [repairing damaged files](../runbooks/recovery.md#corrupt-or-missing-log-segments). Compaction is retried when the broker restarts. |
| \`SluiceRequestsFail\` | Requests have been failing for 5 minutes because of disk failures, corrupt records, too few replicas, timeouts or internal errors. | Look up the value of the \`error\` label in [Troubleshooting](../runbooks/troubleshooting.md#producer-and-consumer-errors), and run \`sluice doctor\`. |
| \`SluiceLoginsFail\` | A listener has had more than 6 authentication failures per minute for 5 minutes. | Search the broker log for \`Authentication failed\` and \`TLS handshake failed\` to identify the client. Fix the client's configuration or block its address. |
| \`SluiceCertificateExpires\` | A listener's certificate expires in less than 14 days. | Replace the [keystore](../guides/security.md#tls-ssl); no restart is needed. Lower the alert threshold if you renew certificates closer to their expiration date. |
| \`SluiceConsumerGroupFallsBehind\` | A consumer group's lag on a topic exceeds 10 minutes and has not been shrinking for 5 minutes. | Run \`sluice groups describe GROUP\` to find the lagging partitions. Start, fix or add consumers, or delete the group if it is no longer used. |
| \`SluiceDeadLettersPending\` | A consumer group has had dead letters for a minute that nobody has redriven or skipped. | Run \`sluice groups dead-letters GROUP --topic TOPIC\` to see why the records failed. Fix the cause, then [redrive, repair or skip them](../guides/dead-letters.md). |
| \`SluiceQueueJobsWait\` | The age of a queue's oldest waiting job has stayed above 10 minutes for 5 minutes. | Run \`sluice queues describe GROUP\` to see workers and failures. Start, fix or add workers. Raise the alert threshold for queues that process large batches of jobs. |
| \`SluiceQueueJobsDied\` | Jobs were rejected or exhausted their retries in the last 15 minutes. | Run \`sluice queues dead-letters GROUP\` to see why the jobs failed. Fix the cause, then run \`sluice queues redrive GROUP\`. |
| \`SluiceDeadLettersNotWritten\` | Writes to a dead-letter queue have been failing for 2 minutes. | Run \`sluice doctor\` for the cause and a suggested fix. No jobs are lost, but the queue stalls if too many are waiting to be dead-lettered. |
| \`SluiceFeatureFails\` | A [broker feature has been failing](../runbooks/troubleshooting.md#background-task-failures) for 5 minutes. | Run \`sluice doctor\` for the cause and a suggested fix. |
| \`SluiceUploadsBehind\` | Uploads to [object storage](../guides/tiered-storage.md#monitor-tiered-storage) are failing, or a segment has been awaiting upload for 15 minutes. The alert fires after either condition has lasted 5 minutes. | Run \`sluice tier status\` to find the cause. No records are lost, but local disks fill up until uploads resume. |
| \`SluiceUploadsFillDisk\` | A disk is projected to fill up within 30 minutes while uploads are failing or delayed, or while followers cannot delete local segments. The alert fires after 1 minute. | Run \`sluice tier status\` to find the cause. In the meantime, expand the disk or throttle producers. |
| \`SluiceFollowersKeepSegments\` | For 5 minutes, followers have been unable to find uploaded segments in their broker's object store, or the broker has had no object store configured. | Run \`sluice tier status\` to find the cause. The broker's disk keeps filling up until you fix the problem. |
| \`SluiceMirrorBehind\` | A [mirror](../guides/mirroring.md) lags by more than 300 seconds, is waiting for its source cluster, or has failed. The alert fires after 5 minutes. | Run \`sluice mirrors describe\` to find the cause. |
| \`SluiceBackupOld\` | The latest [automatic backup](../guides/backup.md#automatic-backups) is more than three backup intervals old. The alert fires after 1 minute. | Run \`sluice doctor\` to find the cause. |
| \`SluiceTierCacheDiskFull\` | The tiered storage cache disk has been full for 1 minute, so remote records cannot be read. | Free up disk space, or move the cache by setting \`sluice.remote.storage.cache.dir\`. |
| \`SluiceRemoteObjectCorrupt\` | A remote read encountered a corrupt or missing object in the last 15 minutes. | Run \`sluice doctor\` to identify the object. Restore an intact copy of the object, or move consumers past the affected offsets. |
| \`SluiceTierShared\` | A broker has stopped deleting objects because its object store holds objects from another cluster with the same IDs. The alert fires after 1 minute. | Immediately stop any cluster that is running on cloned disks. \`sluice doctor\` identifies one of the conflicting objects and suggests a fix. |
| \`SluiceTieredLogLost\` | A partition has lost all of its replicas, and its older records exist only in object storage. The alert fires after 1 minute. | Restore the records before \`retention.ms\` expires. \`sluice doctor\` prints the restore command. |

## Securing the metrics endpoint

Metrics reveal topic and group names. If a node authenticates all clients from other machines, they therefore need a
token. Until you set one, they get a 403 response, and the node logs a warning at startup. Any other node, including
a dedicated controller, serves metrics to anyone who can reach the port unless a token is set.

When no token is set, requests on the loopback interface must use a host name such as \`localhost\`, which prevents web pages from reading the
responses. Metrics requests forwarded by the [console's reverse proxy](../guides/console.md#run-behind-a-reverse-proxy) are rejected.

\`\`\`properties
sluice.http.metrics.token=A-LONG-RANDOM-TEXT
\`\`\`

When a token is set, requests to \`/metrics\` must include the header \`Authorization: Bearer A-LONG-RANDOM-TEXT\`. To have
Prometheus send this header, add \`authorization: { credentials_file: FILE }\` to the scrape job. Enable
[TLS](../guides/console.md#tls) so that the token is not sent in plaintext. Health checks never require the token.

## Client metrics

Producers and consumers push their own metrics to the broker when you create a client metrics subscription (KIP-714).
Sluice's client, Java clients 3.7 and later, and librdkafka 2.6 and later support this without any changes. The broker
exposes each client's latest values as \`kafka_client_metric\`, which helps you diagnose problems such as a slow producer:

\`\`\`sh
sluice config alter client-metrics producers --set metrics=org.apache.kafka.producer. --set interval.ms=10000
curl -s localhost:8092/metrics | grep producer.request.latency.avg
\`\`\`

The Clients page of the [web console](../guides/console.md) lists the slowest clients first and shows each client's bottleneck.

To limit a subscription to certain clients, set \`match\`, for example \`--set match=client_id=billing.*\`. You can also
manage subscriptions with Apache Kafka's \`kafka-client-metrics.sh\`. Each broker exposes only the metrics that clients
push to that broker, up to 100 values per client.
`;

function table(metrics: readonly Metric[]): string {
  const rows = metrics.map(({ name, type, labels, help }) => {
    const labelNames = labels.map((label) => `\`${label}\``).join(', ');
    return `| \`${name}\` | ${type} | ${labelNames} | ${help} |`;
  });
  return ['| Metric | Type | Labels | Meaning |', '|---|---|---|---|', ...rows].join('\n');
}

const isAboutGroups = ({ name }: Metric): boolean => /^(kafka|sluice)_consumergroup_/.test(name);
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

writeGenerated('docs/reference/metrics.md', text);
