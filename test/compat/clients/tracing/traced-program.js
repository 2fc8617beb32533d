/**
 * Sends and consumes with the `kafkajs` of its folder under a tracing library, and prints the headers that it received.
 * Arguments: the library, the URL of its collector, a broker, a topic. Only the collector and the broker are contacted.
 */
const [library, collector, broker, topic] = process.argv.slice(2);

/** Each returns a function that sends the remaining spans. */
const LIBRARIES = {
  opentelemetry() {
    const { NodeTracerProvider, BatchSpanProcessor } = require('@opentelemetry/sdk-trace-node');
    const { OTLPTraceExporter } = require('@opentelemetry/exporter-trace-otlp-http');
    const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs');
    const exporter = new OTLPTraceExporter({ url: `${collector}/v1/traces` });
    const provider = new NodeTracerProvider({ spanProcessors: [new BatchSpanProcessor(exporter)] });
    provider.register();
    new KafkaJsInstrumentation().setTracerProvider(provider);
    return () => provider.shutdown();
  },
  datadog() {
    Object.assign(process.env, {
      DD_INSTRUMENTATION_TELEMETRY_ENABLED: 'false',
      DD_REMOTE_CONFIGURATION_ENABLED: 'false',
      DD_CRASHTRACKING_ENABLED: 'false',
      DD_TRACE_GIT_METADATA_ENABLED: 'false',
      DD_TRACE_STARTUP_LOGS: 'false',
      DD_RUNTIME_METRICS_ENABLED: 'false',
      DD_PROFILING_ENABLED: 'false',
      DD_APPSEC_ENABLED: 'false',
      DD_AGENTLESS_ENABLED: 'false',
      DD_LLMOBS_ENABLED: 'false',
      DD_FEATURE_FLAGS_ENABLED: 'false',
      DD_DATA_STREAMS_ENABLED: 'false',
    });
    require('dd-trace').init({ url: collector, plugins: false, flushInterval: 0 }).use('kafkajs');
    return async () => undefined;
  },
  sentry() {
    const Sentry = require('@sentry/node');
    Sentry.init({
      dsn: `${collector.replace('//', '//key@')}/1`,
      tracesSampleRate: 1,
      defaultIntegrations: false,
      integrations: [Sentry.kafkaIntegration()],
      sendClientReports: false,
      spotlight: false,
    });
    return () => Sentry.close(60_000);
  },
};

const flush = LIBRARIES[library]();
const { Kafka, logLevel } = require('kafkajs');
const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, connectionTimeout: 30_000 });

async function consume(groupId, count, handlers) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const received = [];
  await new Promise((resolve, reject) => {
    const add = (...messages) => {
      if (received.push(...messages) >= count) resolve();
    };
    consumer.run(handlers(add)).catch(reject);
  });
  await consumer.disconnect();
  return received;
}

async function main() {
  const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1 });
  const plain = kafka.producer();
  await Promise.all([plain.connect(), producer.connect()]);
  await plain.send({ topic, messages: [{ value: 'send', headers: { own: 'kept' } }] });
  await plain.sendBatch({ topicMessages: [{ topic, messages: [{ value: 'sendBatch' }] }] });
  const transaction = await producer.transaction();
  await transaction.send({ topic, messages: [{ value: 'transaction' }] });
  await transaction.commit();
  const messages = await consume(`${topic}-each`, 3, (add) => ({ eachMessage: async ({ message }) => add(message) }));
  await consume(`${topic}-batch`, 3, (add) => ({ eachBatch: async ({ batch }) => add(...batch.messages) }));
  await Promise.all([plain.disconnect(), producer.disconnect()]);
  await flush();
  console.log(JSON.stringify(messages.map(({ value, headers }) => [String(value), Object.keys(headers).sort()])));
}

main();
