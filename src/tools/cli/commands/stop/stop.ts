/** `sluice stop` */
import type { Command } from 'commander';
import { lazy } from '../lazy-action.ts';
import { addStoppedNodeOptions } from '../start/configuration-options.ts';

const HELP = `
Give the data directory or the configuration of the start. The command ends when the brokers have stopped and their data is on
disk. It also succeeds if they had ended before.`;

export function addStopCommand(program: Command): void {
  addStoppedNodeOptions(program.command('stop'))
    .description('stop the brokers that sluice start --detach has started')
    .option('--timeout <duration>', 'how long to wait for their end', '120s')
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./stop-broker.ts')).stopBroker));
}
