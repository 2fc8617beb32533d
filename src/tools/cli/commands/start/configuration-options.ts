import type { Command } from 'commander';
import { collect } from '../../input/arguments.ts';

const CONTAINER = 'read the variables and files of a container, as the images of Kafka do';

/** Adds the options that set a broker's configuration, for the commands that start a broker or explain its configuration. */
export function addConfigurationOptions(command: Command): Command {
  return command
    .option('--config <file>', 'configuration file in the format of server.properties')
    .option('--host <host>', 'address to listen on; 0.0.0.0 for all interfaces (default: localhost)')
    .option(
      '--port <port>',
      'port to listen on; 0 for any free port (default: 9092). Like --host, it keeps the protocol of a single secured listener, and is refused if it could mean several',
    )
    .option('--data-dir <dir>', 'data directory (default: ./sluice-data)')
    .option('--set <key=value>', 'broker option, such as num.partitions=3 (repeatable)', collect, [])
    .option('--container', CONTAINER);
}

/** Adds the options that tell the directories of a node, for the commands that stop the node or repair them. */
export function addStoppedNodeOptions(command: Command): Command {
  return command
    .option('--config <file>', 'configuration file of the node')
    .option('--data-dir <dir>', 'data directory (default: ./sluice-data)')
    .option('--set <key=value>', 'broker option, as for sluice start (repeatable)', collect, [])
    .option('--container', CONTAINER)
    .option('--json', 'print the result as JSON', false);
}
