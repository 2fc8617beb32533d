/** `sluice doctor` */
import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
Checks
  - this machine: Node version, native modules, open file limit
  - addresses: those that you give, and the advertised listeners of all brokers
  - security: certificates, login, listeners without authentication, missing rights
  - controllers: the active one, the lag of each voter, a lost majority
  - brokers: API versions, features, clocks, disk space, risky options
  - partitions: leaders, in-sync replicas, replication factor
  - groups: missing coordinators, members that are stuck at a record or behind an open transaction
  - with --config: what sluice start checks, such as options, key stores, users, hosts and directories; not whether ports are free
  - the bucket or directory of --remote-storage and --config: address, region, credentials, rights, clock, the brokers' uploads
  - stray logs: in the directories of --config and --data-dir, and of brokers on this machine
  - with --migration: feature levels, broker options, topic configs, groups and record formats that Sluice does not support

It changes nothing, except with --write. Then it creates a topic, sends a record to every broker and reads it back, which also
shows how exact the clocks of the brokers are, and deletes the topic. It also writes, reads and deletes an object in the bucket.

The exit code is 1 if there are errors, and 3 if no broker responds. Warnings do not count.`;

export function addDoctorCommand(program: Command): void {
  addClientOptions(program.command('doctor').description('find problems in a cluster and in the connection to it'))
    .option('--write', 'also send a record to every broker and read it back', false)
    .option('--topic <topic>', 'check that this user may read and write the topic (repeatable)', collect, [])
    .option('--group <group>', 'check that this user may read as a member of the group (repeatable)', collect, [])
    .option(
      '--migration',
      'also find what this cluster of Apache Kafka uses and Sluice does not have, and mirrors that prevent a return to Kafka',
      false,
    )
    .option('--config <file>', 'check that Sluice can start on this machine with this file (repeatable)', collect, [])
    .option('--remote-storage <url>', 'test this s3:// or file:// store from this machine (repeatable)', collect, [])
    .option('--data-dir <dir>', 'check this data directory for stray logs (repeatable)', collect, [])
    .option('--stuck-after <duration>', 'report a group whose member has not moved its offset for so long', '5m')
    .option('-v, --verbose', 'also show the checks that passed', false)
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./run-doctor.ts')).runDoctor));
}
