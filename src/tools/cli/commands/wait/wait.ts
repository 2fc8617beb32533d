/** `sluice wait` */
import { type Command, Option } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
--timeout is the time for the whole wait. After it, the exit code is 3 if no broker responds, and otherwise 1. A refused login
fails at once.`;

export function addWaitCommand(program: Command): void {
  addClientOptions(program.command('wait'))
    .description('wait until a cluster serves clients')
    .option('--min-brokers <count>', 'also wait until the cluster has this many brokers')
    .option('--topic <topic>', 'also wait until each partition of this topic has a leader (repeatable)', collect, [])
    .addOption(
      new Option('--container', 'instead wait for the node of sluice start --container, without a login').conflicts([
        'brokers',
        'profile',
        'commandConfig',
        'minBrokers',
        'topic',
      ]),
    )
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./wait-until-ready.ts')).waitUntilReady));
}
