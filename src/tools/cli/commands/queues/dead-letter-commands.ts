/** The dead-letter commands, which `sluice queues` and `sluice groups` share. */

import type { Command } from 'commander';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions } from '../safety-options.ts';

const TOPIC_HELP = "dead-letter topic to read; required for a consumer group (default: the share group's topic)";

export function withListOptions(command: Command): Command {
  return command
    .option('--limit <count>', 'maximum number of dead letters to show, up to 1000', '20')
    .option('--all', 'include dead letters that a redrive has already resent or skipped', false)
    .option('--topic <topic>', TOPIC_HELP);
}

export function asRedriveCommand(command: Command): void {
  addDestroyOptions(command)
    .option(
      '--id <id>',
      'redrive only the dead letter with this job ID or PARTITION:OFFSET, such as 0:17, even if it was already redriven (repeatable)',
      collect,
      [],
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
