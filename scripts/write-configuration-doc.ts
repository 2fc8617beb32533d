/** Generates docs/configuration.md from the options in src/server/config. */

import { brokerOptions, IGNORED_FAMILIES } from '../src/server/config/broker-options.ts';
import { describeAllowed, type Option } from '../src/server/config/option.ts';
import { balancerOptions } from '../src/server/config/options/balancer.ts';
import { coordinationOptions } from '../src/server/config/options/coordination.ts';
import { delegationTokenOptions } from '../src/server/config/options/delegation-tokens.ts';
import { httpOptions } from '../src/server/config/options/http.ts';
import { logOptions } from '../src/server/config/options/log.ts';
import { networkOptions } from '../src/server/config/options/network.ts';
import { replicationOptions } from '../src/server/config/options/replication.ts';
import { saslOptions } from '../src/server/config/options/sasl.ts';
import { schemaRegistryOptions } from '../src/server/config/options/schema-registry.ts';
import { serverOptions } from '../src/server/config/options/server.ts';
import { shareCoordinatorOptions } from '../src/server/config/options/share-coordinator.ts';
import { shareGroupOptions } from '../src/server/config/options/share-groups.ts';
import { streamsGroupOptions } from '../src/server/config/options/streams-groups.ts';
import { tieredStorageOptions } from '../src/server/config/options/tiered-storage.ts';
import { tlsOptions } from '../src/server/config/options/tls.ts';
import { zooKeeperTlsOptions } from '../src/server/config/options/zookeeper-tls.ts';
import { topicOptions, topicSynonyms } from '../src/server/config/topic-options.ts';
import { DEFAULT_DATA_DIRECTORY } from '../src/tools/cli/commands/start/configuration.ts';
import { openListener } from '../src/tools/cli/commands/start/listener-flags.ts';
import { table, writeGenerated } from './generated-page.ts';

const SECTIONS: readonly (readonly [string, Readonly<Record<string, Option>>])[] = [
  ['The node, its metadata and its limits', serverOptions],
  ['Listeners and connections', networkOptions],
  ['HTTP listener and web console', httpOptions],
  ['Schema registry', schemaRegistryOptions],
  ['TLS', tlsOptions],
  ['SASL', saslOptions],
  ['Delegation tokens', delegationTokenOptions],
  ['TLS to ZooKeeper', zooKeeperTlsOptions],
  ['Logs on disk', logOptions],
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

const HEAD = `# Configuration

A broker starts without any configuration. Options have Kafka's names, units and, with
[a few exceptions](compatibility.md#differences-from-apache-kafka), its defaults, so \`server.properties\` of a Kafka broker works.
Options that begin with \`sluice.\` exist only here.

\`\`\`sh
sluice start --config server.properties --set log.retention.hours=24
KAFKA_LOG_RETENTION_HOURS=24 sluice start                   # the same from the environment
sluice config explain --changed                             # the values that a start here would use, and their origin
sluice config alter broker --set log.retention.ms=86400000  # while brokers run
sluice topics alter orders --config retention.ms=3600000    # for one topic
\`\`\`

A *dynamic* value is one that the cluster stores, and that you change while brokers run. If an option is set in several places, the first of these applies:

1. the dynamic value for this broker: \`sluice config alter broker 1 --set NAME=VALUE\`
2. the dynamic value for all brokers: \`sluice config alter broker --set NAME=VALUE\`
3. a flag of \`sluice start\`
4. the environment: \`KAFKA_\` and the name in capitals. One underscore stands for a dot, two for an underscore, three for a
   dash.
5. the file
6. the default

A relative directory begins at the working directory of \`sluice start\`, and tools name it by its absolute path. A slash at the end
of a directory makes no difference. Neither does a comma at the end of a list, except in a change while brokers run.

The tables show the defaults of \`sluice start\`. Unlike in Kafka, the default of \`listeners\` is open only to this machine,
because a new broker has no authentication. The data is in \`./sluice-data\`, which survives a reboot, unless \`log.dirs\` or \`log.dir\`
is set. A broker from \`startBroker()\` takes a free port and a temporary directory instead.

The broker does not start with an unknown name, an invalid value or an option that it [cannot
follow](#options-that-are-refused). Options that [have no effect](#appendix-options-without-effect) are accepted and listed in
its log.

In the tables, *Change* says when a new value applies: after a *restart*; *live*, for all brokers at once; or *live, per broker*. Options marked
with * can have another value for one listener: \`listener.name.internal.max.connections=100\` applies to the listener \`INTERNAL\`.

The file may be in UTF-8, in ISO 8859-1 with \`\\uXXXX\` escapes as for Kafka, or in UTF-16 with a byte-order mark.

This page is generated by \`scripts/write-configuration-doc.ts\`.
`;

const REFUSED = `These options promise protection or durability that Sluice does not have. With any other value than the accepted one the
broker does not start, and says what to do.
`;

const WITHOUT_EFFECT = `You can leave these options in your files. None of their values makes a difference.
`;

const CHANGE = { 'read-only': 'restart', 'cluster-wide': 'live', 'per-broker': 'live, per broker' } as const;

type Options = Readonly<Record<string, Option>>;

function cell(text: string): string {
  return text === '' ? '(empty)' : text.replaceAll('|', '\\|');
}

function brokerTable(options: Options): string {
  const rows = Object.entries(options)
    .filter(([, { effect }]) => effect.kind === 'honoured')
    .map(([name, option]) => {
      const used = name in START_DEFAULTS ? START_DEFAULTS[name] : option.default;
      const value = typeof used === 'string' ? `\`${cell(used)}\`` : '';
      const shown = `\`${name}\`${option.perListener ? ' *' : ''}`;
      return [shown, cell(option.doc), value, cell(describeAllowed(option)), CHANGE[option.mode]];
    });
  return table(['Option', 'What it does', 'Default', 'Allowed', 'Change'], rows);
}

function topicTable(): string {
  const rows = Object.entries(topicOptions as Options)
    .filter(([, option]) => !option.internal && option.effect.kind === 'honoured')
    .map(([name, option]) => {
      const synonym = topicSynonyms[name as keyof typeof topicSynonyms];
      const value = synonym === undefined ? `\`${cell(option.default ?? '')}\`` : `\`${synonym}\``;
      return [`\`${name}\``, cell(option.doc), value, cell(describeAllowed(option))];
    });
  return table(['Config', 'What it does', 'Default, or the broker option that gives it', 'Allowed'], rows);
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
  return table(['Why', 'Options'], rows);
}

function refusedTable(options: Options): string {
  const rows = Object.entries(options).flatMap(([name, { effect }]) => {
    if (effect.kind !== 'refused') return [];
    const accepted = effect.accepted.map((value) => (value === '' ? 'unset' : `\`${value}\``)).join(', ');
    return [[`\`${name}\``, accepted, sentence(effect.why), effect.remedy]];
  });
  return table(['Option', 'Accepted', 'Why no other value', 'What to do'], rows);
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
    `## Topics\n\n${topicTable()}`,
    `## Options that are refused\n\n${REFUSED}\n${refusedTable(all)}`,
    `## Appendix: options without effect\n\n${WITHOUT_EFFECT}\n${ignoredTable(all)}`,
  ].join('\n');
}

const declared = SECTIONS.flatMap(([, options]) => Object.keys(options)).length;
if (declared !== Object.keys(brokerOptions).length) throw new Error('SECTIONS does not contain all options');
writeGenerated('docs/configuration.md', page());
