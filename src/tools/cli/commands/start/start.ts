/** `sluice start` */
import { type Command, Option } from 'commander';
import { addConfigurationOptions } from './configuration-options.ts';
import type { StartOptions } from './ready-brokers.ts';

export function addStartCommand(program: Command): void {
  addConfigurationOptions(program.command('start'))
    .description('start a broker')
    .addOption(
      new Option('--log-level <level>', 'lowest level of log messages, which go to standard error')
        .choices(['debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    )
    .option(
      '--brokers <count>',
      'start several brokers on this machine: a number for a cluster to try out, or auto for one per core',
    )
    .option('--schema-registry', 'serve a schema registry, by default on localhost:8081')
    .addOption(new Option('--json', 'print the message that the broker is ready as JSON').default(false))
    .option('--detach', 'run in the background until sluice stop; the command ends when the broker is ready')
    .option('--timeout <duration>', 'with --detach, how long to wait until the broker is ready (default: 60s)')
    .action(async (flags: StartOptions & { readonly schemaRegistry?: boolean }, command: Command) => {
      const options = flags.schemaRegistry
        ? { ...flags, set: [...flags.set, 'sluice.schema.registry.enable=true'] }
        : flags;
      if (options.detach === true) return (await import('./start-detached.ts')).startDetached(options);
      if (options.timeout !== undefined) command.error('error: --timeout needs --detach\n');
      const { startBrokers } =
        options.brokers === 'auto' ? await import('./start-on-all-cores.ts') : await import('./start-brokers.ts');
      await startBrokers(options);
    });
}
