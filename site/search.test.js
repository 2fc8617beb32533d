/** Tests the search ranking of the built site. `npm run docs:build` runs this file. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import MiniSearch from 'minisearch';
import { base, index } from './built-search.js';

/** Each query, with part of the URL of its answer. */
const ANSWERS = {
  'Is there a way to remove all the data from a Kafka topic?': 'faq.html#how-do-i-purge',
  'get number of messages in a topic': 'faq.html#how-do-i-count',
  'sending a 15 MB message, size limit': 'client-errors.html#message-size',
  'Kafka without Zookeeper': 'how-it-works.html#8-the-controller',
  "consumer doesn't receive anything": 'troubleshooting.html#a-consumer-gets-no',
  'cannot reach Kafka in Docker from the host': 'troubleshooting.html#clients-cannot-connect',
  'What is Apache Kafka?': 'faq.html#what-is-apache-kafka',
  'rewind a consumer': 'getting-started.html#reset-offsets',
  'commitSync vs commitAsync': 'faq.html#should-i-commit',
  'idle consumers': 'faq.html#what-happens-if-there-are-more',
  'Kafka vs RabbitMQ': 'faq.html#when-should-i-use',
  'best compression type': 'faq.html#which-compression',
  'spring boot SSL': 'connecting.html#spring-boot-with',
  'Kafka Connect': 'connecting.html#kafka-connect',
  'org.apache.kafka.common.errors.RecordTooLargeException': 'client-errors.html#message-size',
  'Topic payments not present in metadata after 60000 ms': 'client-errors.html#unknown-topic',
  'Local: Message timed out': 'client-errors.html#producer-timeout',
  'The coordinator is not aware of this member': 'client-errors.html#commitfailed',
  'enable SSL encryption': 'security.html',
  'monitoring with Prometheus': 'metrics.html',
  'log.retention.check.interval.ms': 'configuration.html#row-logretentioncheckintervalms',
  'sluice tier purge': 'cli.html#sluice-tier-purge',
  seekToTimestamp: '#seektotimestamp',
  kuberne: 'kubernetes.html',
  tombstne: 'what-is-a-tombstone',
  // Frequent questions that the FAQ leaves to other pages.
  'Why is Kafka so fast?': 'how-it-works.html#how-it-works',
  'Why is zero copy fast?': 'how-it-works.html#4-zero-copy',
  'How many brokers do I need?': 'faq.html#how-many-brokers',
  'What is a consumer group, and what is group.id for?': 'how-it-works.html#7-consumer-groups',
  'How is a partition leader elected, and what is an unclean leader election?': 'guarantees.html#leader-election',
  'Is ZooKeeper required, and what is KRaft?': 'how-it-works.html#8-the-controller',
  'Is message ordering guaranteed?': 'guarantees.html#durability',
  'How do I create a topic?': 'getting-started.html#create-a-topic',
  'How do I enable or disable automatic topic creation?': 'deployment.html#durability',
  'How do I list all topics or check whether a topic exists?': 'operations.html#check-cluster-health',
  'How do I see the partition count, leaders and configuration of a topic?': 'getting-started.html#create-a-topic',
  'How do I delete a topic?': 'operations.html#delete-a-topic',
  'How do I send messages with a key from the command line?': 'getting-started.html#create-a-topic',
  'Is a message key required, and how does the producer choose a partition?': 'how-it-works.html#1-topics',
  'How do I send JSON, a custom object or the contents of a file?': 'importing-files.html',
  'serialize a custom object': 'clients.html#row--serialize',
  'Where is data stored on disk?': 'configuration.html#row-logdirs',
  'How do I add headers to a message?': 'producer.html#send-and-read-headers',
  'How do I send large messages, and what is the maximum message size?': 'client-errors.html#message-size',
  'What do acks and min.insync.replicas mean, and how do I avoid data loss?': 'faq.html#which-replication',
  'How long does a producer retry when brokers are down?': 'client-errors.html#producer-timeout',
  "Who sets a message's timestamp?": 'retention.html#retention',
  'How do linger.ms and batch.size affect throughput and latency?': 'how-it-works.html#5-batches',
  'How do I write to a database and a topic atomically?': 'producer.html#publish-database-changes',
  'How do I read or view all messages in a topic from the beginning?': 'getting-started.html#create-a-topic',
  'How do I stop a consumer when it reaches the end of a topic?': 'consumer.html#read-to-the-end',
  'How do I print the key, headers and timestamp of a message?': 'cli.html#print-the-key',
  'How do I get the last message, or the last N messages, in a topic?': 'cli.html#get-the-last',
  'How do I read from a specific partition, offset or timestamp?': 'cli.html#offsets',
  'How do I search or filter messages by key or value?': 'console.html#browse-and-search',
  'How do I get the earliest and latest offset of each partition?': 'faq.html#how-do-i-count',
  'Can multiple consumers read the same messages from a topic?': 'faq.html#message-queue',
  'Can one consumer subscribe to multiple topics?': 'consumer.html#subscribe-to-topics',
  'How do I check that a consumer is healthy?': 'consumer.html#health-checks',
  'What is the difference between subscribe and assign?': 'consumer.html#assign-partitions',
  'Why is my consumer not receiving messages?': 'troubleshooting.html#a-consumer-gets-no',
  'Why does my consumer read the same messages again, and how do I avoid duplicates?': 'guarantees.html#at-least-once',
  'How do I retry failed messages or use a dead-letter queue (DLQ)?': 'consumer.html#consumer-retries',
  'How do I pause and resume a consumer, or stop it gracefully?': 'consumer.html#pause-and-resume',
  'How do I throttle or rate limit a consumer or producer?': 'security.html#quotas',
  'Can I delay, schedule or prioritize messages?': 'jobs.html#jobs',
  'How do I list consumer groups and their members?': 'operations.html#check-cluster-health',
  'How do I check consumer lag and committed offsets?': 'how-it-works.html#7-consumer-groups',
  'How do I reset consumer group offsets to replay messages?': 'getting-started.html#reset-offsets',
  'How do I skip the backlog and consume only new messages?': 'getting-started.html#reset-offsets',
  'What does auto.offset.reset do: earliest or latest?': 'consumer.html#row-offsetreset',
  'Where are consumer offsets stored, and when do they expire?': 'limits.html#stale-offsets',
  'Can I store offsets in my own database?': 'database-offsets.html',
  'How do I delete a consumer group?': 'operations.html#delete-a-topic',
  'What is a rebalance, and why does my consumer group keep rebalancing?':
    'client-errors.html#the-group-is-rebalancing',
  'Why is my consumer slow to start or restart?': 'clients.html#restart-quickly',
  'Are messages deleted after they are consumed?': 'retention.html#records-are-not-deleted',
  'How long are messages kept, and how do I change the retention time?': 'retention.html#retention',
  'Why are old messages not deleted after the retention period?': 'retention.html#retention',
  'What is log compaction?': 'retention.html#log-compaction',
  'Where is data stored, and how do I check the size of a topic on disk?': 'operations.html#check-cluster-health',
  'Can I store data on NFS, EFS or another network file system?': 'deployment.html#memory-file-system',
  'What is a bootstrap server, and which port do I connect to?': 'connecting.html#bootstrap-servers',
  'What is the difference between listeners and advertised.listeners?': 'troubleshooting.html#listeners-versus',
  'How do I connect to a broker running in Docker or on a remote machine?':
    'troubleshooting.html#clients-cannot-connect',
  'Why does kubectl port-forward or an SSH tunnel not work?': 'troubleshooting.html#clients-cannot-connect',
  'How do I check whether a broker is running?': 'operations.html#check-cluster-health',
  'How do I list the brokers in a cluster and find their version?': 'operations.html#check-cluster-health',
  'How do I start, stop or restart a broker?': 'operations.html#rolling-restart',
  'How do I change a broker setting without a restart?': 'operations.html#change-a-broker',
  'Why is a new broker idle, or one broker busier than the others?': 'operations.html#reassign-partitions',
  'Can I install and run a broker on Windows or macOS?': 'getting-started.html#macos-and-windows',
  'How do I load test a cluster?': 'deployment.html#load-tests',
  'Why does the broker fail to start with an inconsistent cluster ID?': 'troubleshooting.html#row-foreign_log',
  "What should I do if a broker's disk is full or the broker won't start?": 'operations.html#a-full-or-failing',
  'How do I fix "Too many open files" (EMFILE)?': 'limits.html#request-connection',
  'How do I fix under-replicated partitions?': 'operations.html#check-cluster-health',
  'How do I monitor a cluster, and can I enable JMX?': 'metrics.html#monitoring-and-metrics',
  'How do I replicate data between clusters, data centers or regions?': 'mirroring.html#mirroring',
  'How do I secure a cluster and restrict access to topics?': 'security.html#security',
  'Is there a web UI or a REST API?': 'faq.html#is-there-a-rest-api',
};

/** @param {string} query */
const topHits = (query) =>
  index
    .search(query)
    .slice(0, 4)
    .map(({ id }) => String(id));

test('common queries find their answer in the first four results', () => {
  const misses = Object.entries(ANSWERS).filter(([query, url]) => !topHits(query).some((id) => id.includes(url)));
  assert.deepEqual(
    misses.map(([query]) => [query, ...topHits(query)]),
    [],
  );
});

test('a guide ranks above an unrelated command with the same name', () => {
  for (const query of ['purge', 'purge a topic']) assert.match(String(topHits(query)[0]), /faq\.html#how-do-i-purge/);
});

test('a word that appears nowhere does not hide the other matches', () => {
  assert.match(String(topHits('purge a xylophone topic')[0]), /faq\.html#how-do-i-purge/);
});

test('synonyms and inflections return the same results', () => {
  assert.equal(topHits('TLS').length, 4);
  assert.deepEqual(topHits('SSL'), topHits('TLS'));
  assert.deepEqual(topHits('deleting messages'), topHits('delete record'));
});

test('test READMEs and unexported types are not indexed', () => {
  const ids = index.search(MiniSearch.wildcard).map(({ id }) => id.slice(base.length - 1));
  assert.ok(ids.some((id) => id.startsWith('/api/')));
  assert.deepEqual(
    ids.filter((id) => /^\/test\/|unexported[/.]/.test(id)),
    [],
  );
});

test('query.js prints the top results', () => {
  const output = execFileSync(process.execPath, [join(import.meta.dirname, 'query.js'), 'purge a topic'], {
    encoding: 'utf8',
  });
  assert.deepEqual(output.match(/(?<=^ +\d\. )\S+/gm), topHits('purge a topic'));
});
