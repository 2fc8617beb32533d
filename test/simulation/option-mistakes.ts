/** Options that an operator adds, removes or mistypes in the file of a node. */
import type { PropertyChanges } from './host.ts';
import { CONTROLLER_PORT, DATA_DIRECTORY, type Properties } from './node-properties.ts';

/** Returns undefined if the node has no such option. */
type OptionMistake = (properties: Properties) => PropertyChanges | undefined;

const VOTERS = 'controller.quorum.voters';
const SERVERS = 'controller.quorum.bootstrap.servers';

/** `rewrite` returns undefined to remove the option. */
function changed(option: string, rewrite: (value: string, all: Properties) => string | undefined): OptionMistake {
  return (properties) => {
    const value = properties[option];
    const wrong = value === undefined ? undefined : rewrite(value, properties);
    return wrong === value ? undefined : { [option]: wrong };
  };
}

function removed(option: string): OptionMistake {
  return changed(option, () => undefined);
}

function added(option: string, value: string): OptionMistake {
  return (properties) => (option in properties ? undefined : { [option]: value });
}

export const OPTION_MISTAKES: Readonly<Record<string, OptionMistake>> = {
  'metadata.log.dir is added': added('metadata.log.dir', `${DATA_DIRECTORY}-new`),
  'metadata.log.dir is removed': removed('metadata.log.dir'),
  'metadata.log.dir is mistyped': changed('metadata.log.dir', (path) => `${path}x`),
  'log.dirs is reordered': changed('log.dirs', (paths) => paths.split(',').reverse().join(',')),
  'the voters are removed': removed(VOTERS),
  'the voters are only this node': changed(VOTERS, (voters, all) => {
    return voters.split(',').find((voter) => voter.startsWith(`${all['node.id']}@`)) ?? voters;
  }),
  'the voters have a mistyped id': changed(VOTERS, (voters) => voters.replace(/^\d+@/, '7@')),
  'the voters have a mistyped port': changed(VOTERS, (voters) => voters.replace(/:\d+/, ':9039')),
  'the voters have two more': changed(VOTERS, (voters) => `${voters},8@b8:${CONTROLLER_PORT},9@b9:${CONTROLLER_PORT}`),
  'the name of the voters is mistyped': ({ [VOTERS]: voters }) =>
    voters === undefined ? undefined : { [VOTERS]: undefined, 'controller.quorum.voter': voters },
  'the bootstrap servers are removed': removed(SERVERS),
  'the bootstrap servers are only the first': changed(SERVERS, (servers) => servers.split(',')[0]),
  'process.roles is removed': removed('process.roles'),
  'controller.listener.names is removed': removed('controller.listener.names'),
  'node.id is mistyped': changed('node.id', (id) => `${id}0`),
  'node.id is removed': changed('node.id', (id) => (id === '1' ? id : undefined)),
  'zookeeper.connect is removed': removed('zookeeper.connect'),
  'zookeeper.connect has a mistyped path': changed('zookeeper.connect', (connect) => `${connect}x`),
};
