/** `sluice log` */
import type { Command } from 'commander';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addExecuteOption } from '../safety-options.ts';
import { addStoppedNodeOptions } from '../start/configuration-options.ts';

export function addLogCommand(program: Command): void {
  const log = program.command('log').description('inspect, verify and restore the files of a data directory');
  log
    .command('verify')
    .argument('<directories...>', 'data directories, or directories of single partitions')
    .description('check the batches, indexes, snapshots and checkpoints of a stopped broker')
    .option('--json', 'print one JSON object per problem, and a summary', false)
    .option('--force', 'check the directory even if a broker is using it', false)
    .addHelpText('after', '\nThe exit code is 1 if there are errors or warnings. Notes do not count.')
    .action(lazy(async () => (await import('./verify.ts')).verifyDirectories));
  log
    .command('dump')
    .argument(
      '<files...>',
      'segments (.log), indexes (.index, .timeindex, .txnindex), producer snapshots (.snapshot), ' +
        'metadata snapshots (.checkpoint), *-checkpoint files, meta.properties',
    )
    .description('print the contents of files in a data directory, one entry per line')
    .option('--records', 'print the records of each batch too', false)
    .option('--max <count>', 'maximum number of entries per file')
    .option('--json', 'print one JSON object per line', false)
    .addHelpText(
      'after',
      '\nThe exit code is 1 if a batch has a wrong checksum or a segment has invalid bytes at its end.',
    )
    .action(lazy(async () => (await import('./dump.ts')).dumpFiles));
  const restore = log
    .command('restore-strays')
    .description('bring back logs that a stopped broker has renamed to -stray');
  addExecuteOption(addChangeOptions(addStoppedNodeOptions(restore)), 'restore the logs')
    .option('--only <name>', 'only this topic, or this stray directory (repeatable)', collect, [])
    .option('--replace', 'also if the partition has records again; these become a stray log', false)
    .option('--rebuild-metadata', 'on a single node, create the topics again that the metadata lacks', false)
    .option('--end-mirrors', 'accept that --rebuild-metadata opens mirrored topics for writing', false)
    .addHelpText('after', '\nThe command deletes no records and no metadata. See docs/recovery.md, "Stray logs".')
    .action(lazy(async () => (await import('./restore-strays.ts')).restoreStrayLogs));
}
