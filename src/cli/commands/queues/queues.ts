/** `sluice queues` */
import type { Command } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

const TOPIC_HELP = 'the topic of the dead letters (default: the one that the group names)';

export function addQueuesCommand(program: Command): void {
  const queues = program.command('queues').description('show the jobs of share groups, send dead letters again');
  const command = clientCommands(queues);

  command('list', 'list queues with the counts of their jobs').action(
    lazy(async () => (await import('./describe.ts')).listQueues),
  );

  command('describe <group>', 'show the partitions, workers and latest failures of a queue').action(
    lazy(async () => (await import('./describe.ts')).printQueue),
  );

  command('dead-letters <group>', 'show the jobs that have failed for good, newest first')
    .option('--limit <count>', 'show at most this many, up to 1000', '20')
    .option('--all', 'also those that redrive has sent or skipped', false)
    .option('--topic <topic>', TOPIC_HELP)
    .action(lazy(async () => (await import('./dead-letters.ts')).printDeadLetters));

  command('redrive <group>', 'send dead letters to their queue again; every group that reads the topic gets them')
    .option('--id <partition:offset>', 'only this dead letter, even if it was sent before (repeatable)', collect, [])
    .option('--topic <topic>', TOPIC_HELP)
    .action(lazy(async () => (await import('./dead-letters.ts')).redrive));
}
