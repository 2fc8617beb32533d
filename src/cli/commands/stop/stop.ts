/** `sluice stop` */
import type { Command } from 'commander';
import { addStoppedNodeOptions } from '../start/configuration-options.ts';
import type { StopOptions } from './stop-broker.ts';

const HELP = `
Give the data directory or the configuration of the start. The command ends when the brokers have stopped and their data is on
disk. It also succeeds if they had ended before.`;

export function addStopCommand(program: Command): void {
  addStoppedNodeOptions(program.command('stop'))
    .description('stop the brokers that sluice start --detach has started')
    .option('--timeout <duration>', 'how long to wait for their end', '120s')
    .addHelpText('after', HELP)
    .action(async (options: StopOptions) => {
      const { stopBroker } = await import('./stop-broker.ts');
      await stopBroker(options);
    });
}
