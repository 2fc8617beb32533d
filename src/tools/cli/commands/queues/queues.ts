/** `sluice queues` */

import { type Command, Option } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

const TOPIC_HELP = 'the topic of the dead letters (default: the one that the group names)';
const GROUP = ['--group <group>', 'the share group of the workers (default: the name of the queue)'] as const;
const ATTEMPTS = ['--attempts <count>', 'how often a job is tried, up to 100'] as const;
const BACKOFF = ['--backoff <duration>', 'a fixed pause between attempts, such as 30s'] as const;
const STATES = ['waiting', 'running', 'retrying', 'delayed', 'done', 'dead', 'cancelled'];

type AddCommand = ReturnType<typeof clientCommands>;

export function addQueuesCommand(program: Command): void {
  const queues = program.command('queues').description('manage job queues: jobs, schedules, pauses, dead letters');
  const command = clientCommands(queues);

  addRegexOption(command('list [queues...]', 'list queues with the counts of their jobs')).action(
    lazy(async () => (await import('./describe.ts')).listQueues),
  );

  command('describe <group>', 'show the partitions, workers and latest failures of a queue').action(
    lazy(async () => (await import('./describe.ts')).printQueue),
  );

  addSettingCommands(command);
  addJobCommands(command);
  addScheduleCommands(command);

  command('dead-letters <group>', 'show the jobs that have failed for good, newest first')
    .option('--limit <count>', 'show at most this many, up to 1000', '20')
    .option('--all', 'also those that redrive has sent or skipped', false)
    .option('--topic <topic>', TOPIC_HELP)
    .action(lazy(async () => (await import('./dead-letters.ts')).printDeadLetters));

  addDestroyOptions(
    command('redrive <group>', 'send dead letters to their queue again; every group that reads the topic gets them'),
  )
    .option(
      '--id <id>',
      'only that of this job, or at this place such as 0:17, even if it was sent before (repeatable)',
      collect,
      [],
    )
    .option('--topic <topic>', TOPIC_HELP)
    .option('--from <queue>', 'send those of this queue instead, such as the old name of a restored queue')
    .action(lazy(async () => (await import('./dead-letters.ts')).redrive));
}

function addSettingCommands(command: AddCommand): void {
  addChangeOptions(command('create <queue>', 'create a queue, change its options, or make a topic a queue for good'))
    .option(...GROUP)
    .option('-p, --partitions <count>', 'of a new topic (default: 1)')
    .option('-r, --replication-factor <count>', "of new topics (default: the broker's)")
    .option(...ATTEMPTS)
    .option(...BACKOFF)
    .option('--lock <duration>', 'after this time, the jobs of a silent worker go to others')
    .addOption(
      new Option('--order <order>', 'with key, the jobs of a key run one after the other').choices(['none', 'key']),
    )
    .option('--dead-letter-topic <topic>', 'where failed jobs go (default: dlq. and the group)')
    .option('--no-dead-letter-topic', 'drop failed jobs')
    .option('--keep-ids <duration>', 'how long the id of a finished job prevents a duplicate')
    .option('--keep-finished <duration>', 'how long a finished job and its result can be looked up')
    .action(lazy(async () => (await import('./settings.ts')).create));

  addChangeOptions(command('pause <queue>', 'give no more jobs to the workers'))
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).pause));

  addChangeOptions(command('resume <queue>', 'end a pause'))
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).resume));

  addChangeOptions(command('limit <queue> <jobs|off>', 'limit how many jobs all workers start together'))
    .option('--per <duration>', 'within this time', '1s')
    .option(...GROUP)
    .action(lazy(async () => (await import('./settings.ts')).limit));
}

function addJobCommands(command: AddCommand): void {
  withJobOptions(command('add <queue> <json>', 'add a job'))
    .option('--id <id>', 'add nothing if a job has this id')
    .option('--key <key>', 'chooses the partition, and the jobs that keep their order')
    .option('--delay <duration>', 'run no earlier than after this time, such as 15m')
    .addOption(
      new Option('--at <time>', 'run no earlier than at this time, such as 2030-01-31T08:00:00Z').conflicts('delay'),
    )
    .action(lazy(async () => (await import('./jobs.ts')).add));

  command('jobs <queue>', 'list the jobs in one state')
    .addOption(new Option('--state <state>', 'which jobs').choices(STATES).default('waiting'))
    .option('--limit <count>', 'show at most this many, up to 1000', '20')
    .option('--cursor <cursor>', 'continue an earlier list')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printJobs));

  command('job <queue> <id>', 'show the state, value, failed attempts and result of a job')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printJob));

  command('result <queue> <id>', 'wait for a job, and print what its handler has returned')
    .option('--wait <duration>', 'fail after this time (default: no limit)')
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).printResult));

  addChangeOptions(command('retry <queue> <ids...>', 'run dead jobs again, or delayed and retrying ones now'))
    .option(...GROUP)
    .action(lazy(async () => (await import('./jobs.ts')).retry));

  addDestroyOptions(
    command('cancel <queue> <ids...>', 'end unfinished jobs for all groups; if one runs, its signal fires'),
  ).action(lazy(async () => (await import('./jobs.ts')).cancel));
}

function addScheduleCommands(command: AddCommand): void {
  command('schedules <queue>', 'list the schedules with their next times').action(
    lazy(async () => (await import('./schedules.ts')).printSchedules),
  );

  withJobOptions(
    addChangeOptions(command('schedule <queue> <schedule> <json>', 'add a job regularly, or replace a schedule')),
  )
    .option('--cron <expression>', 'such as "0 8 * * MON"')
    .option('--time-zone <zone>', 'of --cron, such as Europe/Berlin (default: UTC)')
    .option('--every <duration>', 'such as 10m')
    .action(lazy(async () => (await import('./schedules.ts')).schedule));

  addDestroyOptions(command('unschedule <queue> <schedule>', 'remove a schedule')).action(
    lazy(async () => (await import('./schedules.ts')).unschedule),
  );
}

function withJobOptions(command: Command): Command {
  return command
    .option('--name <name>', 'the name of the job, which chooses its handler')
    .option('--priority <number>', 'from 1 (first) to 10 (default: 5)')
    .option(...ATTEMPTS)
    .option(...BACKOFF)
    .option('--schema <schema>', 'encode the value with a registered schema, such as latest')
    .option('--raw', 'the value is any text, not JSON', false);
}
