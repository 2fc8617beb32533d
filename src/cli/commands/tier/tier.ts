/** `sluice tier` */
import type { Command } from 'commander';

export function addTierCommand(program: Command): void {
  program.command('tier').description('show and restore the records in object storage');
}
