/** `sluice start` */

import { type Command, Option } from 'commander';
import { NO_FSYNC } from '../../../../server/config/no-fsync.ts';
import { looksLikeNohup } from '../../../../server/system/process/terminal.ts';
import { ignoreHangup } from '../../stop-signals.ts';
import { addConfigurationOptions } from './configuration-options.ts';
import type { StartOptions } from './ready-brokers.ts';

/** The flags that stand for a `--set`. */
interface Shorthands {
  readonly schemaRegistry?: boolean;
  readonly fsync: boolean;
}

const FLUSH_OPTION = 'log.flush.interval.messages';

export function addStartCommand(program: Command): void {
  addConfigurationOptions(program.command('start'))
    .description('start a broker')
    .addOption(
      new Option('--log-level <level>', 'minimum level of messages to log to standard error')
        .choices(['debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    )
    .option(
      '--brokers <count>',
      'number of brokers to start on this machine as a trial cluster, or auto for one broker per CPU core',
    )
    .option('--no-fsync', 'acknowledge writes without waiting for an fsync; a power failure can then lose them')
    .option('--schema-registry', 'serve a schema registry, by default on localhost:8081')
    .addOption(new Option('--json', "print the broker's ready message as JSON").default(false))
    .option('--detach', 'run the broker in the background and return once it is ready; stop it with sluice stop')
    .option('--timeout <duration>', 'with --detach, how long to wait until the broker is ready (default: 60s)')
    .action(async (flags: StartOptions & Shorthands, command: Command) => {
      if (!flags.fsync && flags.set.some((assignment) => assignment.split('=')[0]!.trim() === FLUSH_OPTION))
        command.error(`error: --no-fsync cannot be used with --set ${FLUSH_OPTION}\n`);
      const options = { ...flags, set: [...flags.set, ...expand(flags)] };
      if (options.detach === true) return (await import('./start-detached.ts')).startDetached(options);
      if (options.timeout !== undefined) command.error('error: --timeout needs --detach\n');
      if (looksLikeNohup()) ignoreHangup();
      const { startBrokers } =
        options.brokers === 'auto' ? await import('./start-on-all-cores.ts') : await import('./start-brokers.ts');
      await startBrokers(options);
    });
}

function expand({ schemaRegistry, fsync }: Shorthands): string[] {
  return [
    ...(schemaRegistry ? ['sluice.schema.registry.enable=true'] : []),
    ...(fsync ? [] : [`${FLUSH_OPTION}=${NO_FSYNC[FLUSH_OPTION]}`]),
  ];
}
