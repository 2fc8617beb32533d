/** `sluice mirrors` */

import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

const FROM = [
  '--from <list>',
  'brokers of the source: HOST:PORT,...; each broker of this cluster must reach all of them',
] as const;
const FROM_CONFIG = [
  '--from-config <file>',
  'brokers, TLS and SASL settings of the source, as properties of a Kafka client. Brokers keep the contents of the files that it names, not their paths',
] as const;
const FROM_REGISTRY = [
  '--from-registry <url>',
  'copy schemas from this registry instead of the topic _schemas (default: schema.registry.url of --from-config). Its login is basic.auth.user.info there, or SLUICE_SOURCE_REGISTRY_USERNAME and SLUICE_SOURCE_REGISTRY_PASSWORD. Permanent deletions follow for up to 1,900 subjects, as soft ones unless the source uses the version again',
] as const;
const GROUP = [
  '--group <name>',
  'copy this group even if the source does not list it; Azure Event Hubs lists no stopped groups (repeatable)',
] as const;
const SWITCHES = [
  ['promote', 'copy the rest and open the topics for writing; stop the clients of the source first'],
  ['failover', 'open the topics for writing without the source, and show what may be missing'],
] as const;

export function addMirrorsCommand(program: Command): void {
  const mirrors = program.command('mirrors').description('copy topics from another cluster with the same offsets');
  const add = (usage: string, description: string): Command =>
    addClientOptions(mirrors.command(usage).description(description));
  const withTopics = (command: Command): Command =>
    command.option(
      '--topic <pattern>',
      'only these topics; * stands for any text, and a dot only for a dot (repeatable)',
      collect,
      [],
    );

  withTopics(
    addDestroyOptions(
      add('create <mirror>', 'start to copy topics, configs, group offsets and schemas from a source'),
      'only show missing rights, conflicts and the amount of data',
    ),
  )
    .option('--exclude <pattern>', 'leave out these topics (repeatable)', collect, [])
    .option(...GROUP, collect, [])
    .option(...FROM)
    .option(...FROM_CONFIG)
    .option(...FROM_REGISTRY)
    .option('--acls', 'copy up to 1,900 ACLs too, except those on the cluster', false)
    .option('--no-schemas', 'copy no schemas')
    .option(
      '--config <key=value>',
      'topic config that replaces that of the source, such as remote.storage.enable=true (repeatable)',
      collect,
      [],
    )
    .option(
      '-r, --replication-factor <count>',
      'replicas of each partition (default: as at the source if there are enough brokers, and at least default.replication.factor)',
    )
    .option('--throttle <size>', 'most bytes per second for the whole cluster, such as 50MB')
    .option('--reverse', 'take over the topics that the source has mirrored from this cluster', false)
    .option(
      '--replace-schemas',
      'with --reverse: accept that schema ids of this cluster change their meaning; the former schemas are saved in _schemas.unmirrored-ID',
      false,
    )
    .action(lazy(async () => (await import('./create.ts')).createMirror));
  addRegexOption(add('list [mirrors...]', 'list the mirrors with their state and lag')).action(
    lazy(async () => (await import('./describe.ts')).listMirrors),
  );
  add('describe <mirror>', 'show what needs attention: partitions, problems, and what is left behind').action(
    lazy(async () => (await import('./describe.ts')).describeMirror),
  );
  addDestroyOptions(add('alter <mirror>', 'add topics or groups, or change configs, the source or the throttle'))
    .option('--topic <pattern>', 'copy these topics too (repeatable)', collect, [])
    .option(
      GROUP[0],
      "copy this group even if the source does not list it; '' removes the named groups that have no offsets there (repeatable)",
      collect,
      [],
    )
    .option(
      '--config <key=value>',
      'topic config that replaces that of the source, on all copies (repeatable)',
      collect,
      [],
    )
    .option(
      '--reset <key>',
      'undo a --config. Existing copies keep the configs of files, such as segment.ms, and those that do not follow, such as min.insync.replicas (repeatable)',
      collect,
      [],
    )
    .option(...FROM)
    .option(...FROM_CONFIG)
    .option(...FROM_REGISTRY)
    .option(
      '--exclude <pattern>',
      "replace the excluded topics; '' for none. A topic that is mirrored already continues until you delete it here (repeatable)",
      collect,
      [],
    )
    .option('--throttle <size>', 'most bytes per second for the whole cluster, or none')
    .action(lazy(async () => (await import('./change.ts')).alterMirror));
  addChangeOptions(add('pause <mirror>', 'stop copying; the topics stay read-only')).action(
    lazy(async () => (await import('./change.ts')).pauseMirror),
  );
  addChangeOptions(add('resume <mirror>', 'continue copying, and check failed partitions again')).action(
    lazy(async () => (await import('./change.ts')).resumeMirror),
  );
  withTopics(add('verify <mirror>', 'compare the copy with the source; exits with 1 if they differ'))
    .option('--full', 'compare all records, not only the first and last ones of each partition', false)
    .action(lazy(async () => (await import('./describe.ts')).verifyMirror));
  for (const [kind, description] of SWITCHES) {
    withTopics(addDestroyOptions(add(`${kind} <mirror>`, description)))
      .option('--wait <duration>', 'time limit for the switch', '5m')
      .action(lazy(async () => (await import('./switch.ts')).switchTopics.bind(undefined, kind)));
  }
  addDestroyOptions(
    add('delete <mirror>', 'remove a mirror that has no mirrored topics left; no topic is deleted'),
  ).action(lazy(async () => (await import('./change.ts')).deleteMirror));
}
