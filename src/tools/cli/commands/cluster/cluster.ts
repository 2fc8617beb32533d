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
    .description('create a cluster, describe brokers, reassign partitions, elect leaders');
  const command = clientCommands(cluster);

  addInitCommand(cluster);
  command('describe', 'show the brokers, the controller and partition health').action(
    lazy(async () => (await import('./describe.ts')).describeCluster),
  );

  addReassignmentCommands(command);
  addRecoverQuorumCommand(cluster);
  addBrokerCommands(command);

  addTopicSelectionOption(addDestroyOptions(command('elect-leaders', 'run a preferred leader election')))
    .option(
      '--unclean',
      'allow out-of-sync replicas to be elected for leaderless partitions; this can lose data',
      false,
    )
    .action(lazy(async () => (await import('./elect-leaders.ts')).electLeaders));
}

const BALANCER_HELP = `
The balancer suspends load balancing, and only replaces replicas, while a broker is offline or not reporting its load,
during a manual reassignment, and for five minutes after a broker starts. It does nothing while half or more of the
brokers are offline. Manual reassignments never wait for the balancer.

Except when replacing a replica, the balancer never reduces the number of racks or hosts that a partition spans, and it
requires all replicas to be in sync, other than one being moved off a full disk. A reassignment is canceled if the
destination broker stops or fills its disk, or after five minutes without progress.`;

const INIT_HELP = `
Creates a subdirectory for each node, one for the administrator and one for the certificate authority. Existing files
are never overwritten. All listeners use TLS, and access is denied unless an ACL grants it. The first three nodes are
also controllers. To run several nodes on one machine, repeat the host: port numbers increase by 10 for each additional
node. See docs/guides/deployment.md.`;

function addInitCommand(cluster: Command): void {
  cluster
    .command('init')
    .description('generate certificates, configuration files and a connection profile for a new secure cluster')
    .option('--host <host>', 'host name or address of a node (repeatable; default: localhost)', collect, [])
    .option('--dir <dir>', 'output directory', 'sluice-cluster')
    .option('--name <name>', 'name of the connection profile to create', 'secured')
    .option('--port <port>', 'client port; the next two ports are used for traffic between nodes', '9092')
    .option('--http-port <port>', 'HTTP port for the web console and metrics', '8092')
    .option('--data-dir <dir>', "data directory on each machine (default: the node's data subdirectory)")
    .option('--days <days>', 'validity period of the node certificates in days', '825')
    .addOption(jsonOption())
    .addHelpText('after', INIT_HELP)
    .action(lazy(async () => (await import('./init.ts')).initCluster));
}

function addReassignmentCommands(command: AddCommand): void {
  const moveCommand: AddCommand = (usage, description) =>
    addExecuteOption(addChangeOptions(command(usage, description)), 'start the reassignment')
      .option(
        '--throttle <bytes>',
        "limit each broker's replication traffic to this many bytes per second, such as 50MiB",
      )
      .option('--watch', 'wait until all replicas have moved, then remove the throttle', false)
      .option('--cancel', 'cancel the reassignments in progress and remove the throttle', false);

  moveCommand('rebalance', 'spread replicas and leaders evenly across brokers and racks')
    .option('--topic <name>', 'topic to rebalance (repeatable; default: all non-internal topics)', collect, [])
    .option('-r, --replication-factor <count>', 'increase the replication factor of partitions to at least this value')
    .action(lazy(async () => (await import('./rebalance.ts')).rebalance));

  moveCommand('drain <broker>', 'move all replicas off a broker before decommissioning it').action(
    lazy(async () => (await import('./drain.ts')).drain),
  );

  moveCommand('reassign', 'reassign partitions to other brokers, using options or a JSON file')
    .addOption(yesOption())
    .addOption(
      new Option('--topic <name:partitions>', 'the partitions to move, such as orders:2')
        .argParser(once('--topic'))
        .conflicts(['fromFile', 'cancel']),
    )
    .addOption(
      new Option(
        '--replicas <list>',
        'broker IDs of the new replicas, preferred leader first, such as 3,1,2',
      ).conflicts('fromFile'),
    )
    .option(
      '--from-file <file>',
      'reassignment plan in the format of kafka-reassign-partitions or rebalance --json; - reads standard input',
    )
    .action(lazy(async () => (await import('./reassign.ts')).reassign));

  command('balancer', "show broker load and the balancer's reassignments, or a preview if the balancer is disabled")
    .addHelpText('after', BALANCER_HELP)
    .action(lazy(async () => (await import('./balancer.ts')).describeBalancer));

  command('reassignments', 'list the reassignments in progress').action(
    lazy(async () => (await import('./reassignments.ts')).listReassignments),
  );

  addTopicSelectionOption(
    addExecuteOption(
      addChangeOptions(
        command('move-log-dirs <broker> <directory>', 'move replicas to another log directory on the same broker'),
      ),
      'start moving the replicas',
    ),
  )
    .option('--from <directory>', 'source log directory; all its replicas are moved unless --topic is specified')
    .option('--watch', 'wait until all replicas have moved', false)
    .action(lazy(async () => (await import('./move-log-dirs.ts')).moveLogDirectories));
}

function addBrokerCommands(command: AddCommand): void {
  const addBrokerOption = (to: Command): Command =>
    to.option('--broker <list>', 'brokers to query, such as 1,2 (repeatable; default: all)', collect, []);

  addBrokerOption(command('log-dirs', "show disk usage and replicas for each broker's log directories"))
    .option('--topic <topic>', 'count only the replicas of this topic (repeatable)', collect, [])
    .option('--replicas', 'list each replica', false)
    .action(lazy(async () => (await import('./log-dirs.ts')).describeLogDirectories));

  addBrokerOption(command('api-versions', 'show the API versions that brokers support')).action(
    lazy(async () => (await import('./api-versions.ts')).describeApiVersions),
  );

  addDestroyOptions(command('features', "show or change the cluster's feature levels"))
    .option('--upgrade <name=level>', 'upgrade a feature to this level (repeatable)', collect, [])
    .option('--downgrade <name=level>', 'downgrade a feature to this level (repeatable)', collect, [])
    .option('--disable <name>', 'disable a feature (repeatable)', collect, [])
    .option('--unsafe', 'downgrade even if metadata is lost', false)
    .action(lazy(async () => (await import('./features.ts')).updateFeatures));

  addDestroyOptions(command('unregister <broker>', 'remove a stopped broker from the cluster'))
    .option(
      '--force',
      'unregister the broker even if it still hosts replicas, leaving those partitions under-replicated',
      false,
    )
    .action(lazy(async () => (await import('./unregister.ts')).unregisterBroker));
}

const RECOVERY_HELP = `
Use this command when a majority of the controllers have permanently lost their metadata. Stop all nodes, then run the
command on each node to compare their metadata. Use --execute on exactly one controller, and --rejoin --execute on all
other nodes. Replaced metadata is renamed, not deleted. See docs/runbooks/recovery.md.`;

function addRecoverQuorumCommand(cluster: Command): void {
  const command = cluster
    .command('recover-quorum')
    .description('recover from quorum loss by making a stopped controller the only voter');
  addExecuteOption(addDestroyOptions(addStoppedNodeOptions(command)), "apply the changes to the node's directories")
    .option(
      '--from <dir>',
      "recover from a copy of another node's meta.properties and __cluster_metadata-0 in this directory",
    )
    .addOption(
      new Option('--rejoin', 'prepare this node to rejoin the cluster under the recovered controller')
        .default(false)
        .conflicts('from'),
    )
    .addHelpText('after', RECOVERY_HELP)
    .action(lazy(async () => (await import('./recover-quorum.ts')).recoverQuorum));
}
