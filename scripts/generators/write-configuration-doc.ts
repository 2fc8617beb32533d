/** Generates docs/reference/configuration.md from the options in src/server/config. */

import { brokerOptions, IGNORED_FAMILIES } from '../../src/server/config/broker-options.ts';
import { describeAllowed, type Option } from '../../src/server/config/option.ts';
import { balancerOptions } from '../../src/server/config/options/balancer.ts';
import { coordinationOptions } from '../../src/server/config/options/coordination.ts';
import { delegationTokenOptions } from '../../src/server/config/options/delegation-tokens.ts';
import { httpOptions } from '../../src/server/config/options/http.ts';
import { logOptions } from '../../src/server/config/options/log.ts';
import { networkOptions } from '../../src/server/config/options/network.ts';
import { replicationOptions } from '../../src/server/config/options/replication.ts';
import { saslOptions } from '../../src/server/config/options/sasl.ts';
import { schemaRegistryOptions } from '../../src/server/config/options/schema-registry.ts';
import { serverOptions } from '../../src/server/config/options/server.ts';
import { shareCoordinatorOptions } from '../../src/server/config/options/share-coordinator.ts';
import { shareGroupOptions } from '../../src/server/config/options/share-groups.ts';
import { streamsGroupOptions } from '../../src/server/config/options/streams-groups.ts';
import { tieredStorageOptions } from '../../src/server/config/options/tiered-storage.ts';
import { tlsOptions } from '../../src/server/config/options/tls.ts';
import { zooKeeperTlsOptions } from '../../src/server/config/options/zookeeper-tls.ts';
import { topicOptions, topicSynonyms } from '../../src/server/config/topic-options.ts';
import { DEFAULT_DATA_DIRECTORY } from '../../src/tools/cli/commands/start/configuration.ts';
import { openListener } from '../../src/tools/cli/commands/start/listener-flags.ts';
import { table, writeGenerated } from './generated-page.ts';

const SECTIONS: readonly (readonly [string, Readonly<Record<string, Option>>])[] = [
  ['General broker and controller settings', serverOptions],
  ['Listeners and connections', networkOptions],
  ['HTTP listener and web console', httpOptions],
  ['Schema registry', schemaRegistryOptions],
  ['TLS', tlsOptions],
  ['SASL', saslOptions],
  ['Delegation tokens', delegationTokenOptions],
  ['ZooKeeper TLS', zooKeeperTlsOptions],
  ['Log storage, retention and compaction', logOptions],
  ['Tiered storage', tieredStorageOptions],
  ['Replication', replicationOptions],
  ['Balancer', balancerOptions],
  ['Groups and transactions', coordinationOptions],
  ['Share groups', shareGroupOptions],
  ['Share coordinator', shareCoordinatorOptions],
  ['Streams groups', streamsGroupOptions],
];

/** The options declare Kafka's defaults, but `sluice start` replaces these, so the tables show what it uses. */
const START_DEFAULTS: Readonly<Record<string, string | null>> = {
  listeners: openListener({}),
  'log.dirs': `./${DEFAULT_DATA_DIRECTORY}`,
  'log.dir': null,
};

const HEAD = `# Configuration reference

A broker needs no configuration to start. Options use the same names and units as Kafka and, with
[a few exceptions](compatibility.md#differences-from-apache-kafka), the same defaults, so you can reuse a Kafka broker's
\`server.properties\` file. Options that begin with \`sluice.\` are specific to Sluice.

\`\`\`sh
sluice start --config server.properties --set log.retention.hours=24
KAFKA_LOG_RETENTION_HOURS=24 sluice start                   # set an option with an environment variable
sluice config explain --changed                             # show non-default values and their sources
sluice config alter broker --set log.retention.ms=86400000  # update running brokers
sluice topics alter orders --config retention.ms=3600000    # override a setting for one topic
\`\`\`

A *dynamic* value is stored in the cluster and can be changed without restarting brokers. If an option is set in more
than one place, the following order of precedence applies, from highest to lowest:

1. the dynamic value for this broker: \`sluice config alter broker 1 --set NAME=VALUE\`
2. the dynamic value for all brokers: \`sluice config alter broker --set NAME=VALUE\`
3. a command-line flag passed to \`sluice start\`
4. an environment variable named \`KAFKA_\` followed by the option name in uppercase. Replace each dot with one
   underscore, each underscore with two, and each dash with three.
5. the configuration file
6. the default value

Relative directory paths are resolved against the working directory of \`sluice start\`, and tools refer to them by
absolute path. Trailing slashes in directory paths are ignored. Trailing commas in lists are also ignored, except in
dynamic updates.

The tables show the defaults used by \`sluice start\`. Unlike in Kafka, \`listeners\` accepts only local connections by
default, because a new broker has no authentication configured. Unless \`log.dirs\` or \`log.dir\` is set, data is stored in
\`./sluice-data\`, where it persists across reboots. An embedded broker started with \`startBroker()\` uses a free port and
a temporary directory instead.

The broker fails to start if its configuration contains an unknown option, an invalid value or an
[unsupported option](#unsupported-options). [Ignored options](#ignored-options) are accepted and
listed in the broker log.

The *Update mode* column shows whether an option requires a restart (*restart*), can be updated dynamically for the
whole cluster (*dynamic*), or can be updated dynamically for an individual broker (*dynamic, per broker*). Options
marked with * can be overridden per listener. For example, \`listener.name.internal.max.connections=100\` applies only to
the \`INTERNAL\` listener.

The configuration file can be encoded in UTF-8, in ISO 8859-1 with \`\\uXXXX\` escapes (as in Kafka), or in UTF-16 with a
byte-order mark. A file without a mark is UTF-8 if it is valid as such, and otherwise ISO 8859-1. One that mixes both is rejected.

This page is generated by \`scripts/generators/write-configuration-doc.ts\`.
`;

const REJECTED = `The following options enable security or durability features that Sluice does not provide. If one is set to anything
other than an accepted value, the broker fails to start with an error that explains how to fix the configuration.
`;

const WITHOUT_EFFECT = `Sluice accepts but ignores the following options, so you can leave them in your configuration files.
`;

const CHANGE = { 'read-only': 'restart', 'cluster-wide': 'dynamic', 'per-broker': 'dynamic, per broker' } as const;

type Options = Readonly<Record<string, Option>>;

function cell(text: string): string {
  return text === '' ? '(empty)' : text.replaceAll('|', '\\|');
}

/** Error messages need the phrase, but a column with hundreds of them is easier to scan without it. */
function validValues(option: Option): string {
  return cell(
    describeAllowed(option)
      .replace(/^an? (?=integer|number)/, '')
      .replace(' of at least ', ' ≥ '),
  );
}

function brokerTable(options: Options): string {
  const rows = Object.entries(options)
    .filter(([, { effect }]) => effect.kind === 'honoured')
    .map(([name, option]) => {
      const used = name in START_DEFAULTS ? START_DEFAULTS[name] : option.default;
      const value = typeof used === 'string' ? `\`${cell(used)}\`` : '';
      const shown = `\`${name}\`${option.perListener ? ' *' : ''}`;
      return [shown, cell(option.doc), value, validValues(option), CHANGE[option.mode]];
    });
  return table(['Option', 'Description', 'Default', 'Valid values', 'Update mode'], rows);
}

function topicTable(): string {
  const rows = Object.entries(topicOptions as Options)
    .filter(([, option]) => !option.internal && option.effect.kind === 'honoured')
    .map(([name, option]) => {
      const synonym = topicSynonyms[name as keyof typeof topicSynonyms];
      const value = synonym === undefined ? `\`${cell(option.default ?? '')}\`` : `\`${synonym}\``;
      return [`\`${name}\``, cell(option.doc), value, validValues(option)];
    });
  return table(['Config', 'Description', 'Default value or broker option', 'Valid values'], rows);
}

/** Options with the same reason share a row. */
function ignoredTable(options: Options): string {
  const names = new Map<string, string[]>();
  const add = (why: string, name: string): void => {
    names.set(why, [...(names.get(why) ?? []), `\`${name}\``]);
  };
  for (const [name, { effect }] of Object.entries(options)) if (effect.kind === 'ignored') add(effect.why, name);
  for (const { prefix, why } of IGNORED_FAMILIES) add(why, prefix.endsWith('.') ? `${prefix}*` : prefix);
  const rows = [...names].map(([why, list]) => [sentence(why), [...new Set(list)].join(', ')]);
  return table(['Reason', 'Options'], rows);
}

function rejectedTable(options: Options): string {
  const rows = Object.entries(options).flatMap(([name, { effect }]) => {
    if (effect.kind !== 'refused') return [];
    const accepted = effect.accepted.map((value) => (value === '' ? 'unset' : `\`${value}\``)).join(', ');
    return [[`\`${name}\``, accepted, sentence(effect.why), effect.remedy]];
  });
  return table(['Option', 'Accepted values', 'Reason', 'What to do'], rows);
}

function sentence(clause: string): string {
  const option = /^[a-z]+(\.[a-z]+)+/.exec(clause)?.[0];
  if (option !== undefined) return `\`${option}\`${clause.slice(option.length)}.`;
  return `${clause[0]!.toUpperCase()}${clause.slice(1)}.`;
}

function page(): string {
  const sections = SECTIONS.filter(([, options]) =>
    Object.values(options).some(({ effect }) => effect.kind === 'honoured'),
  ).map(([title, options]) => `## ${title}\n\n${brokerTable(options)}`);
  const all: Options = { ...topicOptions, ...brokerOptions };
  return [
    HEAD,
    ...sections,
    `## Topic configs\n\n${topicTable()}`,
    `## Unsupported options\n\n${REJECTED}\n${rejectedTable(all)}`,
    `## Ignored options\n\n${WITHOUT_EFFECT}\n${ignoredTable(all)}`,
  ].join('\n');
}

const declared = SECTIONS.flatMap(([, options]) => Object.keys(options)).length;
if (declared !== Object.keys(brokerOptions).length) throw new Error('SECTIONS does not contain all options');
writeGenerated('docs/reference/configuration.md', page());
