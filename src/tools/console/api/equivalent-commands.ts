/**
 * Builds the `sluice` command equivalent to a change made in the console. The frontend imports this file, so it must
 * only import code that runs in a browser.
 */

import { commandText, quote, type TargetCluster, targetOptions } from '../../inspect/checks/command-text.ts';
import type {
  AbortHangingRequest,
  Acl,
  AddJobRequest,
  AddPartitionsRequest,
  ChangeConfigsRequest,
  ChangeJobsRequest,
  ChangePermissionsRequest,
  ConfigResourceType,
  CreateQueueRequest,
  CreateTopicRequest,
  DeleteQuotaRequest,
  DeleteSchemaRequest,
  DeleteUserRequest,
  LimitQueueRequest,
  NewRecord,
  NewSchema,
  QueueTarget,
  Quota,
  QuotaEntity,
  ReassignRequest,
  RecordsQuery,
  RedriveRequest,
  ResetOffsetsRequest,
  ScheduleRequest,
  SchemaChoice,
  SkipRecordRequest,
  TopicSchemas,
} from './api-types.ts';

type Option = string | readonly [name: string, value: string | number];

interface ImportedFile {
  readonly file: string;
  readonly format: 'lines' | 'jsonl' | 'csv';
  readonly keepsPartitions: boolean;
  readonly rows?: 'records' | 'objects';
  readonly encoding?: string | undefined;
  readonly separator?: string | undefined;
  readonly columns?: string | undefined;
  readonly keyColumn?: string;
}

export class EquivalentCommands {
  readonly #target: readonly string[];
  readonly #registry: readonly Option[];

  /** Both arguments come from the `Session`. */
  constructor(cluster: TargetCluster, registry?: string) {
    this.#registry = optionIfSet('--registry', registry);
    this.#target = targetOptions(cluster);
  }

  createTopic({ name, partitions, replicationFactor, configs = {} }: CreateTopicRequest): string {
    return this.#command('topics create', name, [
      ...optionIfSet('--partitions', partitions),
      ...optionIfSet('--replication-factor', replicationFactor),
      ...assignments('--config', configs),
    ]);
  }

  deleteTopic(name: string): string {
    return this.#command('topics delete', name);
  }

  addPartitions(name: string, { count }: AddPartitionsRequest): string {
    return this.#command('topics alter', name, [['--partitions', count]]);
  }

  emptyTopic(name: string): string {
    return this.#command('topics delete-records', name, [['--before', 'end']]);
  }

  /** A broker with an empty name stands for all brokers. */
  changeConfigs(type: ConfigResourceType, name: string, { set = {}, reset = [] }: ChangeConfigsRequest): string {
    const resets = reset.map((each): Option => ['--reset', each]);
    return this.#command(`config alter ${type}`, name || undefined, [...assignments('--set', set), ...resets]);
  }

  /** Pipes in one record per line. The first record's schemas apply to all of them. */
  sendRecords(topic: string, records: readonly NewRecord[], schemas?: TopicSchemas): string {
    const lines = records.map(({ partition, key, value, headers = [] }) =>
      JSON.stringify({ ...(partition === undefined ? {} : { partition }), key, value, headers }),
    );
    const keepsPartitions = records.some(({ partition }) => partition !== undefined);
    const options: Option[] = [['--format', 'json'], ...(keepsPartitions ? ['--keep-partitions'] : [])];
    const encoding = [
      ...schemaOptions('--key-', records[0]?.keySchema, schemas?.key.file),
      ...schemaOptions('--', records[0]?.valueSchema, schemas?.value.file),
    ];
    if (encoding.length > 0) options.push(...encoding, ...this.#registry);
    return `${input(lines)} | ${this.#command('produce', topic, options)}`;
  }

  /** Browsers only expose the file's name, not its directory. */
  importRecords(
    topic: string,
    { file, format, encoding, keepsPartitions, separator, columns, rows, keyColumn }: ImportedFile,
  ): string {
    const name = { lines: /\.csv$/i.test(file) ? 'value' : undefined, jsonl: 'json', csv: 'csv' }[format];
    return this.#command(
      'produce',
      [topic, file],
      [
        ...optionIfSet('--format', name),
        ...optionIfSet('--encoding', encoding),
        ...optionIfSet('--separator', separator?.replace('\t', '\\t')),
        ...optionIfSet('--columns', columns),
        ...optionIfSet('--rows', rows),
        ...optionIfSet('--key-column', keyColumn),
        ...(keepsPartitions && format !== 'lines' ? ['--keep-partitions'] : []),
      ],
    );
  }

  drainBroker(id: number): string {
    return this.#command('cluster drain', String(id), ['--execute']);
  }

  unregisterBroker(id: number): string {
    return this.#command('cluster unregister', String(id));
  }

  describeMirror(name: string): string {
    return this.#command('mirrors describe', name);
  }

  startConsole(registry: string): string {
    return this.#command('console', undefined, [['--registry', registry]]);
  }

  /**
   * Covers the filter expression and the partitions. The command reads from the beginning, or tails the topic for a
   * live view.
   */
  filterRecords(topic: string, { filter, partition, live }: RecordsQuery, schemas?: TopicSchemas): string {
    return this.#command('consume', topic, [
      ...optionIfSet('--filter', filter),
      '--decode',
      ...optionIfSet('--partition', partition),
      ...(live === '1' ? [] : ['--from-beginning', '--exit']),
      ...optionIfSet('--key-schema-file', schemas?.key.file ?? undefined),
      ...optionIfSet('--schema-file', schemas?.value.file ?? undefined),
      ...this.#registry,
    ]);
  }

  registerSchema(subject: string, { type, schema, references = [] }: NewSchema): string {
    const options = references.map((each): Option => ['--reference', `${each.name}=${each.subject}:${each.version}`]);
    const command = this.#command(
      'schemas register',
      [subject, '-'],
      [['--type', type], ...options, ...this.#registry],
    );
    return `${input([schema])} | ${command}`;
  }

  changeSubject(subject: string, setting: 'compatibility' | 'mode', value: string): string {
    const [verb, option] = setting === 'mode' ? ['mode', '--set'] : ['config', '--compatibility'];
    return this.#command(`schemas ${verb}`, subject, [
      value === 'DEFAULT' ? '--reset' : [option, value],
      ...this.#registry,
    ]);
  }

  deleteSchema(subject: string, version: number | undefined, { permanent }: DeleteSchemaRequest): string {
    const names = version === undefined ? [subject] : [subject, String(version)];
    return this.#command('schemas delete', names, [...(permanent ? ['--permanent'] : []), ...this.#registry]);
  }

  /** Both the console and the command refuse to shift a partition that has no committed offset. */
  resetOffsets(group: string, { to, topics }: Omit<ResetOffsetsRequest, 'dryRun'>): string {
    const selections = topics.map(({ topic, partitions }): Option => {
      return ['--topic', partitions === undefined ? topic : `${topic}:${partitions.join(',')}`];
    });
    return this.#command('groups reset-offsets', group, [...selections, resetTarget(to), '--execute']);
  }

  skipRecord(group: string, { topic, partition, offset }: SkipRecordRequest): string {
    return this.#command('groups skip', group, [
      ['--topic', `${topic}:${partition}`],
      ['--offset', offset],
      '--execute',
    ]);
  }

  createQueue({ name, partitions, attempts }: CreateQueueRequest): string {
    return this.#command('queues create', name, [
      ...optionIfSet('--partitions', partitions),
      ...optionIfSet('--attempts', attempts),
    ]);
  }

  pauseQueue(target: QueueTarget, verb: 'pause' | 'resume'): string {
    return this.#command(`queues ${verb}`, target.topic, groupOption(target));
  }

  limitQueue(target: QueueTarget, { rateLimit }: LimitQueueRequest): string {
    const options = [...durationIfSet('--per', rateLimit?.perMs), ...groupOption(target)];
    return this.#command('queues limit', [target.topic, `${rateLimit?.max ?? 'off'}`], options);
  }

  addJob({ topic }: QueueTarget, { value, raw, id, name, priority, delayMs }: AddJobRequest): string {
    return this.#command(
      'queues add',
      [topic, value],
      [
        ...(raw ? ['--raw'] : []),
        ...optionIfSet('--id', id),
        ...optionIfSet('--name', name),
        ...optionIfSet('--priority', priority),
        ...durationIfSet('--delay', delayMs),
      ],
    );
  }

  changeJobs(target: QueueTarget, verb: 'retry' | 'cancel', { ids, positions }: ChangeJobsRequest): string {
    const options = [...optionIfSet('--position', positions?.join()), ...groupOption(target)];
    return this.#command(`queues ${verb}`, [target.topic, ...ids], options);
  }

  schedule({ topic }: QueueTarget, { name, value, cron, timeZone, everyMs }: ScheduleRequest): string {
    return this.#command(
      'queues schedule',
      [topic, name, value],
      [...optionIfSet('--cron', cron), ...optionIfSet('--time-zone', timeZone), ...durationIfSet('--every', everyMs)],
    );
  }

  unschedule({ topic }: QueueTarget, name: string): string {
    return this.#command('queues unschedule', [topic, name]);
  }

  redrive(group: string, { topic, records = [] }: RedriveRequest): string {
    const ids = records.map(({ partition, offset }): Option => ['--id', `${partition}:${offset}`]);
    if (topic === undefined) return this.#command('queues redrive', group, ids);
    return this.#command('groups redrive', group, [['--topic', topic], ...ids]);
  }

  deleteGroup(group: string): string {
    return this.#command('groups delete', group);
  }

  /**
   * Returns null if the request mixes cancellations with new reassignments, because the command can only cancel all of
   * them.
   */
  reassign({ moves }: ReassignRequest): string | null {
    if (moves.every(({ replicas }) => replicas === null)) return this.cancelReassignments();
    if (moves.some(({ replicas }) => replicas === null)) return null;
    if (moves.length === 1) {
      const { topic, partition, replicas } = moves[0]!;
      const move: Option[] = [['--topic', `${topic}:${partition}`], ['--replicas', replicas!.join()], '--execute'];
      return this.#command('cluster reassign', undefined, move);
    }
    const partitions = moves.map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
    const options: Option[] = [['--from-file', '-'], '--execute'];
    return `${input([JSON.stringify({ partitions })])} | ${this.#command('cluster reassign', undefined, options)}`;
  }

  /** Cancels all ongoing reassignments. */
  cancelReassignments(): string {
    return this.#command('cluster rebalance', undefined, ['--cancel']);
  }

  abortTransaction(transactionalId: string): string {
    return this.#command('transactions terminate', transactionalId);
  }

  abortHangingTransaction({ topic, partition, startOffset }: AbortHangingRequest): string {
    return this.#command('transactions abort', [topic, String(partition)], [['--start-offset', startOffset]]);
  }

  /**
   * A broker keeps at most 100 metrics per client, so subscribe only to the groups of metrics that the console shows.
   */
  subscribeToClients(): string {
    const parts = ['producer.', 'consumer.fetch.', 'consumer.poll.', 'consumer.coordinator.'];
    const metrics = parts.map((part) => `org.apache.kafka.${part}`).join();
    return this.#command(
      'config alter client-metrics',
      'all',
      assignments('--set', { metrics, 'interval.ms': '10000' }),
    );
  }

  /** The command reads the password from stdin to keep it out of the shell history. */
  saveUser({ name, mechanism }: DeleteUserRequest): string {
    return this.#command('users create', name, [...optionIfSet('--mechanism', mechanism), ['--password-file', '-']]);
  }

  /** The command prints a random password. */
  createUser({ name, mechanism }: DeleteUserRequest): string {
    return this.#command('users create', name, optionIfSet('--mechanism', mechanism));
  }

  /** Returns one command for the granted permissions and one for the revoked ones, omitting either if it is empty. */
  changePermissions({ name, grant, revoke }: ChangePermissionsRequest): string[] {
    return Object.entries({ 'acls create': grant, 'acls delete': revoke }).flatMap(([verb, permissions]) => {
      const options = Object.entries(permissions).flatMap(([permission, names]) =>
        names.map((each): Option => [`--${dashed(permission)}`, each]),
      );
      return options.length === 0 ? [] : [this.#command(verb, undefined, [userOption(`User:${name}`), ...options])];
    });
  }

  deleteUser({ name, mechanism, deleteAcls }: DeleteUserRequest): string {
    const options = optionIfSet('--mechanism', mechanism);
    return this.#command('users delete', name, deleteAcls ? [...options, '--delete-acls'] : options);
  }

  createAcl(acl: Acl): string {
    return this.#command('acls create', undefined, aclOptions(acl));
  }

  deleteAcl(acl: Acl): string {
    return this.#command('acls delete', undefined, aclOptions(acl));
  }

  setQuota({ quota, value, ...entity }: Quota): string {
    return this.#command('quotas set', `${quota}=${value}`, entityOptions(entity));
  }

  removeQuota({ quota, ...entity }: DeleteQuotaRequest): string {
    return this.#command('quotas remove', quota, entityOptions(entity));
  }

  #command(verb: string, names: string | readonly string[] = [], options: readonly Option[] = []): string {
    return commandText({ verb, names: [names].flat(), options: options.flat().map(String) }, this.#target);
  }
}

function optionIfSet(name: string, value: string | number | undefined): Option[] {
  return value === undefined ? [] : [[name, value]];
}

function durationIfSet(name: string, ms: number | undefined): Option[] {
  return ms === undefined ? [] : [[name, ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`]];
}

function groupOption({ group, topic }: QueueTarget): Option[] {
  return group === topic ? [] : [['--group', group]];
}

function schemaOptions(prefix: string, choice: SchemaChoice | undefined, file: string | null | undefined): Option[] {
  if (choice === undefined) return [];
  const { subject, version = 'latest', message } = choice;
  return [
    subject === undefined ? [`${prefix}schema-file`, file ?? 'FILE'] : [`${prefix}schema`, `${subject}:${version}`],
    ...optionIfSet(`${prefix}message`, message),
  ];
}

function assignments(name: string, values: Readonly<Record<string, string>>): Option[] {
  return Object.entries(values).map(([key, value]) => [name, `${key}=${value}`]);
}

function resetTarget(to: string): Option {
  const [kind = '', value = ''] = to.split(':', 2);
  const option = { time: '--to-datetime', offset: '--to-offset', shift: '--shift-by' }[kind];
  return option === undefined ? `--to-${kind}` : [option, value];
}

const RESOURCE_OPTIONS: Readonly<Record<string, string>> = {
  topic: '--topic',
  group: '--group',
  transactionalId: '--transactional-id',
  delegationToken: '--token',
  user: '--tokens-of',
};

function aclOptions({
  principal,
  permission,
  operation,
  resourceType,
  patternType,
  resourceName,
  host,
}: Acl): Option[] {
  const resource = RESOURCE_OPTIONS[resourceType];
  return [
    userOption(principal),
    ...(permission === 'deny' ? ['--deny'] : []),
    ['--operation', dashed(operation)],
    resource === undefined ? '--cluster' : [resource, resourceName],
    ...(patternType === 'prefixed' ? ['--prefixed'] : []),
    ...optionIfSet('--host', host === '*' ? undefined : host),
  ];
}

function userOption(principal: string): Option {
  return ['--user', principal.replace(/^User:(?![A-Za-z]+:)/, '')];
}

function dashed(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function entityOptions({ user, clientId, ip }: QuotaEntity): Option[] {
  const parts = Object.entries({ user, 'client-id': clientId, ip });
  return parts.flatMap(([name, value]): Option[] => {
    if (value === null) return [];
    return value === '<default>' ? [`--default-${name}`] : [[`--${name}`, value]];
  });
}

function input(lines: readonly string[]): string {
  return `printf '%s\\n' ${lines.map(quote).join(' ')}`;
}
