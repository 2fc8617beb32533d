/** `sluice doctor` */
import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
Checks
  - this machine: Node version, native modules, open file limit
  - addresses: the bootstrap servers and the advertised listeners of all brokers
  - security: certificates, authentication, unauthenticated listeners, missing permissions
  - controllers: the active controller, voter lag, quorum loss
  - brokers: API versions, features, clocks, disk space, risky options
  - partitions: leaders, in-sync replicas, replication factor
  - groups: missing coordinators, members that are stuck at a record or behind an open transaction, growing lag
  - with --config: startup checks, such as options, keystores, users, hosts and directories, but not port availability
  - tiered storage from --remote-storage and --config: address, region, credentials, permissions, clock, the brokers' uploads
  - stray logs: in the directories of --config and --data-dir, and of brokers on this machine
  - with --migration: feature levels, broker options, topic configs, groups and record formats that Sluice does not support

The checks are read-only by default. With --write, the command creates a topic, sends a record to every broker, reads it
back, measures clock skew and deletes the topic. It also writes, reads and deletes an object in the bucket.

If a group with members is further behind than --stuck-after, the command samples its lag for up to 15 seconds, unless it has
found an error. A shorter --timeout limits that too.

The exit code is 1 if there are errors, and 3 if no broker responds. Warnings do not affect it.`;

export function addDoctorCommand(program: Command): void {
  addClientOptions(program.command('doctor').description('diagnose cluster and connectivity problems'))
    .option('--write', 'also send a record to every broker and read it back', false)
    .option(
      '--topic <topic>',
      'check that the current user can read from and write to the topic (repeatable)',
      collect,
      [],
    )
    .option(
      '--group <group>',
      'check that the current user can consume as a member of the group (repeatable)',
      collect,
      [],
    )
    .option(
      '--migration',
      'also check for Kafka features in use that Sluice does not support, and for mirrors that block a rollback to Kafka',
      false,
    )
    .option(
      '--config <file>',
      'check that Sluice can start on this machine with this configuration file (repeatable)',
      collect,
      [],
    )
    .option(
      '--remote-storage <url>',
      'test access to this s3:// or file:// storage location from this machine (repeatable)',
      collect,
      [],
    )
    .option('--data-dir <dir>', 'check this data directory for stray logs (repeatable)', collect, [])
    .option('--stuck-after <duration>', 'report a consumer as stuck if its offset has not advanced for this long', '5m')
    .option('-v, --verbose', 'also show the checks that passed', false)
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./run-doctor.ts')).runDoctor));
}
