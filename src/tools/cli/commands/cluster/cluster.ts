/** `sluice cluster`: the commands about brokers and replicas. */
import { type Command, Option } from 'commander';
import { type AddCommand, clientCommands, jsonOption } from '../../connection/connection-options.ts';
import { collect, once } from '../../input/arguments.ts';
import { addTopicSelectionOption } from '../../input/topic-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions, addExecuteOption, yesOption } from '../safety-options.ts';
import { addStoppedNodeOptions } from '../start/configuration-options.ts';

export function addClusterCommand(program: Command): void {
  const cluster = program
    .command('cluster')
    .description('create a cluster, describe brokers, move replicas, elect leaders');
  const command = clientCommands(cluster);

  addInitCommand(cluster);
  command('describe', 'show the brokers, the controller and the health of the partitions').action(
    lazy(async () => (await import('./describe.ts')).describeCluster),
  );

  addReassignmentCommands(command);
  addRecoverQuorumCommand(cluster);
  addBrokerCommands(command);

  addTopicSelectionOption(addDestroyOptions(command('elect-leaders', 'make the preferred replicas leaders again')))
    .option(
      '--unclean',
      'elect any available replica for partitions without a leader, even one that is not in sync: records can be lost',
      false,
    )
    .action(lazy(async () => (await import('./elect-leaders.ts')).electLeaders));
}

const BALANCER_HELP = `
The balancer only replaces replicas while a broker is away or reports no load, while a reassignment of yours runs, and for five minutes
after a broker has started. While half of the brokers or more are away, it does nothing. Your own moves never wait for it.

Except for replacements, a partition never moves to fewer racks or hosts, and all its replicas must be in sync, apart from one that leaves
a full disk. A copy is given up if its target stops or fills its disk, and after five minutes without progress.`;

const INIT_HELP = `
The directory gets a folder for each node, one for the administrator, and one with the authority that signs the certificates. All
listeners use TLS, users have no rights without an ACL, and no file is overwritten. The first three nodes are also controllers.
Repeat a host for several nodes on one machine: each further one gets ports that are 10 higher. See docs/security.md.`;

function addInitCommand(cluster: Command): void {
  cluster
    .command('init')
    .description('write the certificates and configurations of a new secured cluster, and a profile for it')
    .option('--host <host>', 'host name or address of a node (repeatable; default: localhost)', collect, [])
    .option('--dir <dir>', 'directory for the files', 'sluice-cluster')
    .option('--name <name>', 'name of the profile', 'secured')
    .option('--port <port>', 'port for clients; the nodes use the next two among themselves', '9092')
    .option('--http-port <port>', 'port of the console and the metrics', '8092')
    .option('--data-dir <dir>', 'data directory on each machine (default: data, in the folder of the node)')
    .option('--days <days>', 'how long the certificates of the nodes are valid', '825')
    .addOption(jsonOption())
    .addHelpText('after', INIT_HELP)
    .action(lazy(async () => (await import('./init.ts')).initCluster));
}

function addReassignmentCommands(command: AddCommand): void {
  const moveCommand: AddCommand = (usage, description) =>
    addExecuteOption(addChangeOptions(command(usage, description)), 'start the reassignment')
      .option('--throttle <bytes>', 'limit the replication traffic of each broker to this many bytes/s, such as 50MiB')
      .option('--watch', 'wait until all replicas have moved, then remove the throttle', false)
      .option('--cancel', 'cancel the reassignments in progress and remove the throttle', false);

  moveCommand('rebalance', 'spread replicas and leaders evenly over brokers and racks')
    .option('--topic <name>', 'topic to rebalance (repeatable; default: all topics that are not internal)', collect, [])
    .option('-r, --replication-factor <count>', 'add replicas to partitions that have fewer than this')
    .action(lazy(async () => (await import('./rebalance.ts')).rebalance));

  moveCommand('drain <broker>', 'move all replicas off a broker that you want to remove').action(
    lazy(async () => (await import('./drain.ts')).drain),
  );

  moveCommand('reassign', 'move the replicas of a partition, or of all that a file names')
    .addOption(yesOption())
    .addOption(
      new Option('--topic <name:partitions>', 'the partitions to move, such as orders:2')
        .argParser(once('--topic'))
        .conflicts(['fromFile', 'cancel']),
    )
    .addOption(
      new Option('--replicas <list>', 'their new brokers, preferred leader first, such as 3,1,2').conflicts('fromFile'),
    )
    .option(
      '--from-file <file>',
      'JSON in the format of kafka-reassign-partitions or of rebalance --json; - is standard input',
    )
    .action(lazy(async () => (await import('./reassign.ts')).reassign));

  command('balancer', 'show the load of the brokers and what the balancer moves, or would move if it were on')
    .addHelpText('after', BALANCER_HELP)
    .action(lazy(async () => (await import('./balancer.ts')).describeBalancer));

  command('reassignments', 'list the reassignments in progress').action(
    lazy(async () => (await import('./reassignments.ts')).listReassignments),
  );

  addTopicSelectionOption(
    addExecuteOption(
      addChangeOptions(
        command('move-log-dirs <broker> <directory>', 'move replicas to another log directory of their broker'),
      ),
      'start the move',
    ),
  )
    .option('--from <directory>', 'move the replicas in this directory only (all of them, unless --topic is given)')
    .option('--watch', 'wait until all replicas have moved', false)
    .action(lazy(async () => (await import('./move-log-dirs.ts')).moveLogDirectories));
}

function addBrokerCommands(command: AddCommand): void {
  const addBrokerOption = (to: Command): Command =>
    to.option('--broker <list>', 'brokers to ask, such as 1,2 (repeatable; default: all)', collect, []);

  addBrokerOption(command('log-dirs', 'show the log directories of brokers: disk space and replicas'))
    .option('--topic <topic>', 'count only the replicas of this topic (repeatable)', collect, [])
    .option('--replicas', 'list each replica', false)
    .action(lazy(async () => (await import('./log-dirs.ts')).describeLogDirectories));

  addBrokerOption(command('api-versions', 'show the API versions that brokers support')).action(
    lazy(async () => (await import('./api-versions.ts')).describeApiVersions),
  );

  addDestroyOptions(command('features', 'show the feature levels of the cluster, or change them'))
    .option('--upgrade <name=level>', 'raise a feature to this level (repeatable)', collect, [])
    .option('--downgrade <name=level>', 'lower a feature to this level (repeatable)', collect, [])
    .option('--disable <name>', 'disable a feature (repeatable)', collect, [])
    .option('--unsafe', 'downgrade even if metadata is lost', false)
    .action(lazy(async () => (await import('./features.ts')).updateFeatures));

  addDestroyOptions(command('unregister <broker>', 'remove a stopped broker from the cluster'))
    .option('--force', 'remove it even if it still has replicas; their partitions then stay under-replicated', false)
    .action(lazy(async () => (await import('./unregister.ts')).unregisterBroker));
}

const RECOVERY_HELP = `
For a cluster that has lost the metadata of a majority of its controllers for good. Stop all nodes, and run the command on each
to compare their metadata. Use --execute on exactly one controller, and --rejoin --execute on all other nodes. Metadata that is
replaced is renamed, not deleted. See docs/recovery.md, "A lost majority".`;

function addRecoverQuorumCommand(cluster: Command): void {
  const command = cluster.command('recover-quorum').description('make a stopped controller the only voter');
  addExecuteOption(addDestroyOptions(addStoppedNodeOptions(command)), 'change the directories of the node')
    .option('--from <dir>', 'use the metadata of another node: a copy of its meta.properties and __cluster_metadata-0')
    .addOption(
      new Option('--rejoin', 'prepare this node to follow the recovered controller instead')
        .default(false)
        .conflicts('from'),
    )
    .addHelpText('after', RECOVERY_HELP)
    .action(lazy(async () => (await import('./recover-quorum.ts')).recoverQuorum));
}
