/** Generates docs/metrics.md from the declared metrics. */
import type { Metric } from '../src/http/metrics/exposition.ts';
import { METRICS } from '../src/node/http/metrics/catalogue.ts';
import { writeGenerated } from './generated-page.ts';

const HEAD = `# Metrics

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
const isAboutQuorum = ({ name }: Metric): boolean => /^(sluice_quorum|kafka_server_raftmetrics)_/.test(name);
const isAboutTopics = ({ labels }: Metric): boolean => labels[0] === 'topic';

const all: readonly Metric[] = Object.values(METRICS);
const sections = {
  'Topics and partitions': all.filter(isAboutTopics),
  'Consumer groups': all.filter(isAboutGroups),
  Controllers: all.filter(isAboutQuorum),
  Broker: all.filter((metric) => !isAboutTopics(metric) && !isAboutGroups(metric) && !isAboutQuorum(metric)),
};
const text = [HEAD, ...Object.entries(sections).map(([title, metrics]) => `## ${title}\n\n${table(metrics)}\n`)].join(
  '\n',
);

writeGenerated('docs/metrics.md', text);
