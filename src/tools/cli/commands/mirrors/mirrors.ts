/** `sluice mirrors` */

import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

const FROM = [
  '--from <list>',
  'source cluster brokers as HOST:PORT,...; all must be reachable from every destination broker',
] as const;
const FROM_CONFIG = [
  '--from-config <file>',
  "Kafka client properties file with the source cluster's brokers, TLS and SASL settings. The brokers store the contents of any referenced files rather than their paths",
] as const;
const FROM_REGISTRY = [
  '--from-registry <url>',
  'copy schemas from this registry instead of the _schemas topic (default: schema.registry.url in --from-config). Registry credentials come from basic.auth.user.info in the --from-config file, or from SLUICE_SOURCE_REGISTRY_USERNAME and SLUICE_SOURCE_REGISTRY_PASSWORD. Hard deletes are tracked for up to 1,900 subjects and applied as soft deletes, unless the source reuses the version number',
] as const;
const GROUP = [
  '--group <name>',
  'mirror this group even if the source cluster does not list it, as with inactive groups on Azure Event Hubs (repeatable)',
] as const;
const CUTOVERS = [
  [
    'promote',
    "cut over by copying the remaining records and making the mirrored topics writable; stop the source cluster's clients first",
  ],
  [
    'failover',
    'make the mirrored topics writable without waiting for the source cluster, and report possible data loss',
  ],
] as const;

export function addMirrorsCommand(program: Command): void {
  const mirrors = program.command('mirrors').description('replicate topics from another cluster, preserving offsets');
  const add = (usage: string, description: string): Command =>
    addClientOptions(mirrors.command(usage).description(description));
  const withTopics = (command: Command): Command =>
    command.option(
      '--topic <pattern>',
      'include only topics that match this pattern; * is a wildcard and dots are literal (repeatable)',
      collect,
      [],
    );

  withTopics(
    addDestroyOptions(
      add('create <mirror>', 'start replicating topics, configs, group offsets and schemas from a source cluster'),
      'report missing permissions, conflicts and data volume without creating the mirror',
    ),
  )
    .option('--exclude <pattern>', 'exclude topics that match this pattern (repeatable)', collect, [])
    .option(...GROUP, collect, [])
    .option(...FROM)
    .option(...FROM_CONFIG)
    .option(...FROM_REGISTRY)
    .option('--acls', 'also copy up to 1,900 ACLs, excluding cluster-level ACLs', false)
    .option('--no-schemas', 'do not copy schemas')
    .option(
      '--config <key=value>',
      'override a topic config on the destination, such as remote.storage.enable=true (repeatable)',
      collect,
      [],
    )
    .option(
      '-r, --replication-factor <count>',
      "replication factor of the mirrored topics (default: the source's if there are enough brokers, and at least default.replication.factor)",
    )
    .option('--throttle <size>', 'cluster-wide mirroring limit in bytes per second, such as 50MB')
    .option(
      '--reverse',
      'reverse the mirroring direction for failback, reusing the topics that were originally mirrored from this cluster',
      false,
    )
    .option(
      '--replace-schemas',
      "with --reverse, let the source cluster's schemas replace local schemas that have the same IDs; the replaced schemas are saved in _schemas.unmirrored-ID",
      false,
    )
    .action(lazy(async () => (await import('./create.ts')).createMirror));
  addRegexOption(add('list [mirrors...]', 'list the mirrors with their state and lag')).action(
    lazy(async () => (await import('./describe.ts')).listMirrors),
  );
  add(
    'describe <mirror>',
    "show a mirror's problems, the partitions that need attention and anything that is not being mirrored",
  ).action(lazy(async () => (await import('./describe.ts')).describeMirror));
  addDestroyOptions(
    add('alter <mirror>', 'add topics or groups to a mirror, or change its configs, source or throttle'),
  )
    .option('--topic <pattern>', 'add topics that match this pattern to the mirror (repeatable)', collect, [])
    .option(
      GROUP[0],
      "mirror this group even if the source cluster does not list it; pass '' to remove previously added groups that have no offsets on the source (repeatable)",
      collect,
      [],
    )
    .option('--config <key=value>', 'override a topic config on all mirrored topics (repeatable)', collect, [])
    .option(
      '--reset <key>',
      'remove a --config override. Existing mirrored topics keep their log file settings, such as segment.ms, and settings that are not synced from the source, such as min.insync.replicas (repeatable)',
      collect,
      [],
    )
    .option(...FROM)
    .option(...FROM_CONFIG)
    .option(...FROM_REGISTRY)
    .option(
      '--exclude <pattern>',
      "replace the list of excluded topics; pass '' to clear it. Topics that are already mirrored keep replicating until you delete them on the destination (repeatable)",
      collect,
      [],
    )
    .option('--throttle <size>', 'cluster-wide mirroring limit in bytes per second, or none for no limit')
    .action(lazy(async () => (await import('./change.ts')).alterMirror));
  addChangeOptions(add('pause <mirror>', 'pause mirroring; the mirrored topics stay read-only')).action(
    lazy(async () => (await import('./change.ts')).pauseMirror),
  );
  addChangeOptions(add('resume <mirror>', 'resume mirroring and recheck failed partitions')).action(
    lazy(async () => (await import('./change.ts')).resumeMirror),
  );
  withTopics(add('verify <mirror>', 'compare the mirrored topics with the source; exits with code 1 if they differ'))
    .option('--full', 'compare all records instead of only those at the start and end of each partition', false)
    .action(lazy(async () => (await import('./describe.ts')).verifyMirror));
  for (const [kind, description] of CUTOVERS) {
    const command = withTopics(addDestroyOptions(add(`${kind} <mirror>`, description)));
    if (kind === 'promote') {
      command.option(
        '--migrated-group <group>',
        'keep the offsets of this consumer group, which has moved to this cluster but has no members now (repeatable)',
        collect,
        [],
      );
    }
    command
      .option('--wait <duration>', 'how long to wait for the cutover or failover to complete', '5m')
      .action(lazy(async () => (await import('./cutover.ts')).runCutover.bind(undefined, kind)));
  }
  addDestroyOptions(
    add('delete <mirror>', 'delete a mirror that is no longer replicating any topics; the topics are kept'),
  ).action(lazy(async () => (await import('./change.ts')).deleteMirror));
}
