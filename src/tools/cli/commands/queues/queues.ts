/** `sluice queues` */

import { type Command, Option } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';
import { asRedriveCommand, withListOptions } from './dead-letter-commands.ts';

const POSITION = [
  '--position <list>',
  'partition and offset of each job, such as 0-17,1-4, to select among jobs that share an ID',
] as const;
const GROUP = ['--group <group>', 'share group that the workers use (default: the queue name)'] as const;
const ATTEMPTS = ['--attempts <count>', 'maximum number of attempts per job, up to 100'] as const;
const BACKOFF = ['--backoff <duration>', 'fixed backoff between attempts, such as 30s'] as const;
const STATES = ['waiting', 'running', 'retrying', 'delayed', 'done', 'dead', 'cancelled'];

type AddCommand = ReturnType<typeof clientCommands>;

export function addQueuesCommand(program: Command): void {
  const queues = program.command('queues').description('manage job queues, schedules and dead-letter queues');
  const command = clientCommands(queues);

  addRegexOption(command('list [queues...]', 'list queues and their job counts')).action(
    lazy(async () => (await import('./describe.ts')).listQueues),
  );

  command('describe <group>', 'show the partitions, workers and latest failures of a queue').action(
    lazy(async () => (await import('./describe.ts')).printQueue),
  );

  addSettingCommands(command);
  addJobCommands(command);
  addScheduleCommands(command);

  withListOptions(
    command('dead-letters <group>', 'list the permanently failed jobs in the dead-letter queue, newest first'),
  ).action(lazy(async () => (await import('./dead-letters.ts')).printDeadJobs));

  asRedriveCommand(
    command(
      'redrive <group>',
      'resend dead-lettered jobs to their queue; every group that consumes the topic receives them',
    ),
  );
}

function addSettingCommands(command: AddCommand): void {
  addChangeOptions(
    command('create <queue>', 'create a queue, update its options, or permanently convert a topic to a queue'),
  )
    .option(...GROUP)
    .option('-p, --partitions <count>', 'number of partitions if the topic is created (default: 1)')
    .option(
      '-r, --replication-factor <count>',
      "replication factor for newly created topics (default: the broker's default)",
    )
    .option(...ATTEMPTS)
    .option(...BACKOFF)
    .option(
      '--lock <duration>',
      "lock duration, after which an unresponsive worker's jobs are redelivered to other workers",
    )
    .addOption(
      new Option('--order <order>', 'job ordering; key runs jobs with the same key sequentially').choices([
        'none',
        'key',
      ]),
    )
    .option('--dead-letter-topic <topic>', 'dead-letter topic for failed jobs (default: dlq.GROUP)')
    .option('--no-dead-letter-topic', 'discard failed jobs instead of dead-lettering them')
    .option('--keep-ids <duration>', "how long to retain a finished job's ID for deduplication")
    .option('--keep-finished <duration>', 'how long to retain finished jobs and their results for lookup')
    .action(lazy(async () => (await import('./settings.ts')).create));

  addChangeOptions(command('pause <queue>', "pause job delivery to a queue's workers"))
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).pause));

  addChangeOptions(command('resume <queue>', 'resume job delivery for a paused queue'))
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).resume));

  addChangeOptions(
    command('limit <queue> <jobs|off>', "set a rate limit on job starts, shared by all of a queue's workers"),
  )
    .option('--per <duration>', 'time window for the rate limit', '1s')
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).limit));
}

function addJobCommands(command: AddCommand): void {
  withJobOptions(command('add <queue> <json>', 'add a job to a queue'))
    .option('--id <id>', 'job ID for deduplication; the job is not added if this ID already exists')
    .option('--key <key>', 'job key, used for partitioning and per-key ordering')
    .option('--delay <duration>', 'delay the job by at least this duration, such as 15m')
    .addOption(
      new Option('--at <time>', 'earliest time to run the job, such as 2030-01-31T08:00:00Z').conflicts('delay'),
    )
    .action(lazy(async () => (await import('./jobs.ts')).add));

  command('jobs <queue>', "list a queue's jobs in a given state")
    .addOption(new Option('--state <state>', 'job state to list').choices(STATES).default('waiting'))
    .option('--limit <count>', 'maximum number of jobs to show, up to 1000', '20')
    .option('--cursor <cursor>', 'pagination cursor from a previous listing')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printJobs));

  command('job <queue> <id>', 'show the state, value, failed attempts and result of a job')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printJob));

  command('result <queue> <id>', 'wait for a job to finish and print its result')
    .option('--wait <duration>', 'maximum time to wait for the result (default: no limit)')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printResult));

  addChangeOptions(command('retry <queue> <ids...>', 'retry dead jobs, or run delayed and retrying jobs immediately'))
    .option(...POSITION)
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).retry));

  addDestroyOptions(
    command(
      'cancel <queue> <ids...>',
      'cancel unfinished jobs for all groups; running jobs are notified through their abort signal',
    ),
  )
    .option(...POSITION)
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).cancel));
}

function addScheduleCommands(command: AddCommand): void {
  command('schedules <queue>', "list a queue's schedules and their next run times").action(
    lazy(async () => (await import('./schedules.ts')).printSchedules),
  );

  withJobOptions(
    addChangeOptions(command('schedule <queue> <schedule> <json>', 'create or replace a schedule for a recurring job')),
  )
    .option('--cron <expression>', 'cron expression for the schedule, such as "0 8 * * MON"')
    .option('--time-zone <zone>', 'time zone for --cron, such as Europe/Berlin (default: UTC)')
    .option('--every <duration>', 'fixed interval between runs, such as 10m')
    .action(lazy(async () => (await import('./schedules.ts')).schedule));

  addDestroyOptions(command('unschedule <queue> <schedule>', 'remove a schedule')).action(
    lazy(async () => (await import('./schedules.ts')).unschedule),
  );
}

function withJobOptions(command: Command): Command {
  return command
    .option('--name <name>', 'job name, which selects the handler')
    .option('--priority <number>', 'job priority, from 1 (highest) to 10 (default: 5)')
    .option(...ATTEMPTS)
    .option(...BACKOFF)
    .option('--schema <schema>', 'encode the value with this schema version, such as latest')
    .option('--raw', 'treat the value as plain text instead of JSON', false);
}
