/** The dead-letter commands, which `sluice queues` and `sluice groups` share. */

import type { Command } from 'commander';
import { collect } from '../../input/arguments.ts';
import { addSchemaOptions } from '../consume/schema-options.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions } from '../safety-options.ts';

const TOPIC_HELP =
  "dead-letter topic to read (default: the share group's topic, or the one that the consumer group has registered)";

export function withListOptions(command: Command): Command {
  command
    .option('--limit <count>', 'maximum number of dead letters to show, up to 1000', '20')
    .option('--all', 'include dead letters that a redrive has already resent or skipped', false)
    .option('--topic <topic>', TOPIC_HELP);
  return addSchemaOptions(command, 'unless you pass --json');
}

export function asRedriveCommand(command: Command): void {
  addDestroyOptions(command)
    .option(
      '--id <id>',
      'redrive only the dead letter with this job ID or PARTITION:OFFSET, such as 0:17, even if it was already redriven (repeatable)',
      collect,
      [],
    )
    .option(
      '--skip',
      'send nothing, and mark dead letters as handled: those named with --id, or else all whose destination is refused',
      false,
    )
    .option('--topic <topic>', TOPIC_HELP)
    .option(
      '--to <topic>',
      'allow records to return to this topic although the group has no offsets there; never changes their destination (repeatable)',
      collect,
      [],
    )
    .option(
      '--from <queue>',
      "redrive jobs that failed under a different queue name, such as a restored queue's original name",
    )
    .action(lazy(async () => (await import('./dead-letters.ts')).redrive));
}
