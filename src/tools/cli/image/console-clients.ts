/** `kafka-console-producer` and `kafka-console-consumer`, as `sluice produce` and `sluice consume`. */
import { Admin } from '../../../client/public/admin/admin.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { newUuid } from '../../../common/base/uuid.ts';
import type { ConsumeOptions } from '../commands/consume/consume-options.ts';
import { consumeRecords } from '../commands/consume/consume-records.ts';
import { StalledReadError } from '../commands/consume/idle-limit.ts';
import { type ProduceOptions, produceFiles } from '../commands/produce/produce-files.ts';
import { untilReady } from '../commands/wait/wait-until-ready.ts';
import { readClientProperties } from '../connection/client-file.ts';
import { isSecuritySetting } from '../connection/client-settings.ts';
import { wholeNumber } from '../input/arguments.ts';
import { printMessage, printWarning } from '../output/output.ts';
import type { RecordFormatter } from '../output/record-format.ts';
import { choice, Flags, isTrue, usageError } from './flags.ts';
import { connectionOf, connectWhenReady } from './tool-connection.ts';

const PRODUCER_FLAGS = `bootstrap-server|broker-list= command-config|producer.config= command-property|producer-property=
  property|reader-property= topic= request-required-acks= compression-codec= batch-size= timeout= sync`;
const CONSUMER_FLAGS = `bootstrap-server= command-config|consumer.config= command-property|consumer-property=
  property|formatter-property= topic= include|whitelist= group= partition= offset= from-beginning max-messages= timeout-ms=
  isolation-level=`;
const PLAIN_RECORDS = { json: false, schemaFile: [], keySchemaFile: [] };

export async function kafkaConsoleProducer(args: readonly string[]): Promise<void> {
  const flags = new Flags(args, PRODUCER_FLAGS);
  const topic = flags.required('topic');
  const reader = properties(flags, 'property', ['parse.key', 'key.separator']);
  const client = clientProperties(flags, ['acks', 'compression.type', 'linger.ms', 'batch.size']);
  const acks = flags.get('request-required-acks') ?? client.get('acks') ?? 'all';
  const codec = flags.get('compression-codec') ?? client.get('compression.type') ?? 'none';
  // A backslash is an ordinary character for Kafka's tool.
  const separator = (reader.get('key.separator') ?? '\t').replaceAll('\\', '\\\\');
  const options: ProduceOptions = {
    ...connectionOf(flags),
    ...PLAIN_RECORDS,
    keySeparator: isTrue('parse.key', reader.get('parse.key')) ? separator : undefined,
    acks: choice('acks', acks === '-1' ? 'all' : acks, ['all', '1', '0']),
    compression: choice('compression', codec, ['none', 'gzip', 'snappy', 'lz4', 'zstd']),
    linger: `${flags.has('sync') ? 0 : (flags.get('timeout') ?? client.get('linger.ms') ?? 5)}ms`,
    batchSize: flags.get('batch-size') ?? client.get('batch.size') ?? '16384',
    partitioner: 'default',
    transactionTimeout: '60s',
    header: [],
    keepPartitions: false,
    tombstones: false,
    whole: false,
    report: false,
  };
  await untilReady({ ...options, topic: [] });
  await produceFiles(topic, [], options);
}

export async function kafkaConsoleConsumer(args: readonly string[]): Promise<void> {
  const flags = new Flags(args, CONSUMER_FLAGS);
  const topic = flags.required(flags.action({ topic: 'partition', include: '' }));
  const options = consumeOptionsOf(flags);
  const timestampTypes = new Map<string, string>();
  const format = kafkaFormatter(flags, timestampTypes);
  let count = 0;
  const formatter: RecordFormatter = (record) => format(record, count++);
  {
    await using cluster = await connectWhenReady(options);
    // Kafka's consumer lets the brokers create its topic.
    if (!options.regex) await cluster.fetchMetadata([topic], true);
    if (flags.pairs('property').has('print.timestamp')) await readTimestampTypes(new Admin(cluster), timestampTypes);
  }
  await consumeRecords([topic], { ...options, formatter }).catch((error: unknown) => {
    if (!(error instanceof StalledReadError)) throw error;
    // Kafka's tool exits with 0 after --timeout-ms, whatever the cause.
    printWarning(error.message);
  });
  printMessage(`Processed a total of ${count} messages`);
}

/** Consumed records do not expose their timestamp type, so it is read from the topic config. */
async function readTimestampTypes(admin: Admin, types: Map<string, string>): Promise<void> {
  const options = ['message.timestamp.type'];
  const topics = (await admin.listTopics()).map(({ name }) => ({ type: 'topic' as const, name, options }));
  for (const { name, entries } of await admin.describeConfigs(topics)) {
    if (entries[0]?.value) types.set(name, entries[0].value);
  }
}

function consumeOptionsOf(flags: Flags): ConsumeOptions {
  const names = ['group.id', 'group.protocol', 'auto.offset.reset', 'isolation.level', 'enable.auto.commit'];
  const client = clientProperties(flags, names);
  const group = flags.get('group') ?? client.get('group.id');
  if (flags.has('offset') && !flags.has('partition')) throw usageError('--offset needs --partition');
  const reset = choice('auto.offset.reset', client.get('auto.offset.reset') ?? 'latest', ['earliest', 'latest']);
  const from = flags.get('offset') ?? (flags.has('from-beginning') ? 'earliest' : reset);
  const isolation = flags.get('isolation-level') ?? client.get('isolation.level') ?? 'read_uncommitted';
  const idleMs = flags.count('timeout-ms');
  return {
    ...connectionOf(flags),
    ...PLAIN_RECORDS,
    regex: flags.has('include'),
    partition: flags.all('partition'),
    offset: from === 'earliest' ? 'start' : from === 'latest' ? 'end' : String(wholeNumber('--offset', from)),
    max: flags.get('max-messages') === '-1' ? undefined : flags.get('max-messages'),
    idle: idleMs === undefined ? undefined : `${idleMs}ms`,
    isolation: choice('--isolation-level', isolation, ['read_uncommitted', 'read_committed']),
    // Use a group so that topics and partitions created later are picked up.
    group: group ?? (flags.has('partition') ? undefined : `console-consumer-${newUuid(systemRandom)}`),
    groupProtocol: choice('group.protocol', client.get('group.protocol') ?? 'classic', ['classic', 'consumer']),
    commit: isTrue('enable.auto.commit', client.get('enable.auto.commit') ?? String(group !== undefined)),
    format: 'value',
    output: '-',
    unpack: [],
    decode: false,
    exit: false,
    fromBeginning: false,
    invertMatch: false,
  };
}

function kafkaFormatter(flags: Flags, timestampTypes: ReadonlyMap<string, string>): RecordFormatter {
  const fields: Record<string, (record: Parameters<RecordFormatter>[0]) => Buffer | string> = {
    'print.timestamp': (record) => `${timestampTypes.get(record.topic) ?? 'CreateTime'}:${exactTimestampOf(record)}`,
    'print.partition': ({ partition }) => `Partition:${partition}`,
    'print.offset': ({ offset }) => `Offset:${offset}`,
    'print.headers': ({ headers }) =>
      headers.map(({ key, value }) => `${key}:${value ?? nullText}`).join(given.get('headers.separator') ?? ',') ||
      'NO_HEADERS',
    'print.key': ({ key }) => key ?? nullText,
    'print.value': ({ value }) => value ?? nullText,
  };
  const texts = ['key.separator', 'line.separator', 'headers.separator', 'null.literal'];
  const given = properties(flags, 'property', [...Object.keys(fields), ...texts]);
  const nullText = given.get('null.literal') ?? 'null';
  const shown = Object.keys(fields).filter((name) => isTrue(name, given.get(name) ?? String(name === 'print.value')));
  const separator = Buffer.from(given.get('key.separator') ?? '\t');
  const end = Buffer.from(given.get('line.separator') ?? '\n');
  return (record) => shown.flatMap((name, at) => [fields[name]!(record), at < shown.length - 1 ? separator : end]);
}

function properties(flags: Flags, flag: string, supported: readonly string[]): Map<string, string> {
  const given = flags.pairs(flag);
  for (const name of given.keys()) choice('the property', name, supported);
  return given;
}

/** Different kinds of clients often share one file, so unsupported settings in it cause only a warning. */
function clientProperties(flags: Flags, supported: readonly string[]): Map<string, string> {
  const path = flags.get('command-config');
  const file = path === undefined ? [] : readClientProperties(path, process.env, supported);
  for (const [name] of file) {
    if (!supported.includes(name) && !isSecuritySetting(name) && !/^(bootstrap\.servers|config\.providers)/.test(name))
      printMessage(`warning: ${path}: ${name} has no effect on this command`);
  }
  return new Map([...file, ...properties(flags, 'command-property', supported)]);
}
