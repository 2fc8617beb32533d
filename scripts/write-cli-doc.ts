/** Generates docs/cli.md from the declared commands, options and JSON output. */
import type { Argument, Command, Option } from 'commander';
import { ExitCode } from '../src/cli/exit-codes.ts';
import { INPUT_TOKENS } from '../src/cli/input/record-parser.ts';
import { JSON_OUTPUT } from '../src/cli/output/json-output.ts';
import { TOKENS, writtenAs } from '../src/cli/output/record-format.ts';
import { commandsOf, createProgram, pathOf } from '../src/cli/program.ts';
import { anchorOf, writeGenerated } from './generated-page.ts';
import { NAMED_TYPES, TypeWriter } from './json-types.ts';

const CONNECTION_OPTIONS = ['--brokers', '--profile', '--command-config', '--timeout'];
const RUNS_BROKERS = ['start', 'demo'];

const HEAD = `# Command line

\`\`\`sh
sluice topics create orders --partitions 3
printf 'a:1\\nb:2\\n' | sluice produce orders --key-separator :
sluice consume orders --from-beginning --format '%k %v\\n' --max 2
sluice consume orders --offset @-1h:end --json              # the records of the last hour
sluice consume orders --offset :end --json | sluice produce copy --format json
sluice groups describe billing --watch                      # how far behind a group is
sluice doctor                                               # what is wrong, and what to do
source <(sluice completion bash)                            # also for zsh and fish
\`\`\`

Most commands have the form \`sluice NOUN VERB\`, such as \`sluice topics create\`. \`produce\` and \`consume\` have no noun. Every
command has a \`--help\`.
`;

const RULES = `## Connecting to a cluster

Commands work with any Kafka cluster. They take the addresses of the brokers from the first of these that is set:

1. \`--brokers HOST:PORT,...\`
2. \`bootstrap.servers\` in the file of \`--command-config FILE\`
3. \`--profile NAME\`
4. the environment variable \`SLUICE_BROKERS\`
5. the environment variable \`SLUICE_PROFILE\`
6. \`bootstrap.servers\` in the file of \`SLUICE_COMMAND_CONFIG\`
7. the current profile, which \`sluice profile use NAME\` sets
8. \`localhost:9092\`

A command refuses to run if its file names brokers, and a profile or a variable names only other ones. To use a file with other
brokers, give \`--brokers\`. A file without brokers does not replace the credentials of a profile,
unless \`--profile\` names it.

A profile is a name for a cluster, and for the user that logs in there. Profiles are stored in \`$XDG_CONFIG_HOME/sluice/profiles.json\`, by default
in \`~/.config\`. \`--timeout 5s\` limits the time of each operation. You can also write these options before the command:
\`sluice --profile prod topics list\`.

\`\`\`sh
sluice profile create prod --brokers a:9092,b:9092 --use    # later commands need no addresses
sluice profile create prod --brokers a:9093 --ca ca.pem --user alice --password-file alice.password
\`\`\`

TLS and the user come from the first of these that is set:

1. \`--command-config FILE\`
2. the profile that \`--profile\` names, or from which the command takes the brokers
3. the environment variable \`SLUICE_COMMAND_CONFIG\` with the name of such a file
4. environment variables for single settings: \`SLUICE_SASL_USERNAME\`, \`SLUICE_SASL_PASSWORD\`,
   \`SLUICE_SSL_TRUSTSTORE_LOCATION\` and so on stand for \`sasl.username\`, \`sasl.password\` and \`ssl.truststore.location\`. A password
   is sent with TLS, unless \`SLUICE_SECURITY_PROTOCOL\` is \`SASL_PLAINTEXT\`

The file is the \`client.properties\` of a Java client, or that of librdkafka and kcat (\`sasl.mechanisms\`, \`sasl.username\`,
\`ssl.ca.location\` and so on), in which a backslash is no escape. Commands use its brokers and its TLS and SASL settings, and nothing else.
They refuse, by name, a security setting that they do not support, such as a Java class, Kerberos or an OpenSSL engine, and a
password that is still a placeholder such as \`\${env:PASSWORD}\`.

## Output

Commands print data to standard output, and messages, progress and errors to standard error. Colours and progress bars appear
only on a terminal; \`NO_COLOR\` disables colours. For options that name a file, \`-\` is standard input or standard output.

With \`--json\`, a command prints either one JSON value or one object per line, whose type follows each command on
this page. Objects that occur in several places are in [JSON types](#json-types). Later versions can add fields, but do not
remove any. Errors are objects on standard error, one per line:

\`\`\`json
{"error": {"code": "UNKNOWN_TOPIC_OR_PARTITION", "message": "...", "retriable": false, "remedy": "..."}}
\`\`\`

Error codes are stable. Those of brokers have Kafka's names.

## Exit codes

| exit code | meaning |
|---|---|
| ${ExitCode.OK} | success |
| ${ExitCode.FAILED} | an operation failed, or a check found a problem |
| ${ExitCode.USAGE} | the command line is invalid, and nothing was done |
| ${ExitCode.UNREACHABLE} | no broker responds |
| ${ExitCode.DEFECT} | a bug in the broker that \`start\` or \`demo\` runs |
| ${ExitCode.INTERRUPTED} | Ctrl-C ended the command early; \`produce\` reports how many records it sent |

\`consume\` ends with 0 after Ctrl-C.

## Offsets

\`--offset\` of \`consume\` takes an offset or a range \`FROM:UNTIL\`, which does not include \`UNTIL\`. \`FROM:\` ends at the current end
of the log, and \`:UNTIL\` begins at its start.

| offset | meaning |
|---|---|
| \`start\`, \`end\` | the first record in the log; the next record that arrives |
| \`42\` | offset 42 |
| \`+10\`, \`-10\` | 10 records after the start; 10 records before the end |
| \`@2026-05-01\`, \`@2026-05-01T12:00:00Z\` | the first record at or after this time, in UTC unless it has a zone |
| \`@1795161433842\`, \`@1795161433\` | the same, in epoch milliseconds or (9 or 10 digits) seconds |
| \`@-1h30m\` | the first record of the last 90 minutes; units are \`ms\`, \`s\`, \`m\`, \`h\`, \`d\`, \`w\`, or write \`PT1H30M\` |
`;

const COMING_FROM = `## Coming from other tools

| other tool | sluice |
|---|---|
| \`kcat -L\` | \`sluice topics list\`, \`sluice cluster describe\` |
| \`kcat -C -t T -o -10 -e\`, \`-o s@MS\`, \`-J\`, \`-f FMT\`, \`-s key=i\`, \`-G GROUP T\` | \`sluice consume T -o -10 -e\`, \`-o @MS\`, \`--json\`, \`-f FMT\`, \`-s key=i\`, \`-g GROUP\` |
| \`kcat -P -t T -K: -Z -z lz4 -H k=v -l FILE\` | \`sluice produce T -K : -Z -z lz4 -H k=v FILE\` |
| \`kcat -Q -t T:P:MS\` | \`sluice topics offsets T --at @MS\` |
| \`rpk topic consume T -o @-1h:end -f '%v\\n' -n 5\` | \`sluice consume T -o @-1h:end -f '%v\\n' -n 5\` |
| \`rpk topic produce T -f '%k %v\\n'\` | \`sluice produce T -f '%k %v\\n'\` |
| \`rpk topic create\`, \`add-partitions\`, \`alter-config\`, \`trim-prefix\` | \`sluice topics create\`, \`alter --partitions\`, \`alter --config\`, \`delete-records\` |
| \`rpk group describe\`, \`seek\`, \`offset-delete\` | \`sluice groups describe\`, \`reset-offsets\`, \`delete-offsets\` |
| \`rpk profile\` | \`sluice profile\` |
| \`kafka-topics\` \`--create\`, \`--list\`, \`--describe\`, \`--alter\`, \`--delete\` | \`sluice topics\` \`create\`, \`list\`, \`describe\`, \`alter\`, \`delete\` |
| \`kafka-topics --describe --under-replicated-partitions\` | \`sluice topics describe --under-replicated\` |
| \`kafka-get-offsets --time -1\` | \`sluice topics offsets --at end\` |
| \`kafka-delete-records --offset-json-file F\` | \`sluice topics delete-records --from-file F\` |
| \`kafka-configs --describe\`, \`--alter --add-config\`, \`--delete-config\` | \`sluice config describe\`, \`alter --set\`, \`--reset\` |
| \`kafka-consumer-groups\` \`--list\`, \`--describe\`, \`--reset-offsets\`, \`--delete\`, \`--delete-offsets\` | \`sluice groups\` \`list\`, \`describe\`, \`reset-offsets\`, \`delete\`, \`delete-offsets\` |
| \`kafka-topics --create --replica-assignment 1:2,2:3\` | \`sluice topics create --replica-assignment 1:2,2:3\` |
| \`kafka-reassign-partitions\` with \`log_dirs\` | \`sluice cluster reassign\` with the same file, \`sluice cluster move-log-dirs\` |
| \`kafka-reassign-partitions --execute\`, \`--cancel\`, \`--list\` | \`sluice cluster reassign --execute\`, \`--cancel\`, \`cluster reassignments\`; plans: \`rebalance\`, \`drain\` |
| \`kafka-leader-election\` | \`sluice cluster elect-leaders\` |
| \`kafka-log-dirs\`, \`kafka-features\`, \`kafka-broker-api-versions\` | \`sluice cluster log-dirs\`, \`features\`, \`api-versions\` |
| \`kafka-cluster cluster-id\`, \`unregister\` | \`sluice cluster describe\`, \`unregister\` |
| \`kafka-dump-log\` | \`sluice log dump\` |
| \`kafka-producer-perf-test\`, \`kafka-consumer-perf-test\`, \`kafka-e2e-latency\` | \`sluice perf produce\`, \`consume\`, \`latency\` |
`;

function page(): string {
  const program = createProgram('0');
  const commands = commandsOf(program).filter((command) => command.commands.length === 0);
  const types = new TypeWriter();
  const body = [
    RULES,
    tokens(),
    COMING_FROM,
    '## Commands\n',
    ...commands.map((command) => section(command, types)),
    '## JSON types\n',
    ...Object.keys(NAMED_TYPES).map((name) => `### ${name}\n\n${codeBlock('ts', types.declaration(name))}`),
  ].join('\n');
  return [HEAD, contents(body, commands), body].join('\n');
}

/** The sections of the page, and a row of commands for each noun. */
function contents(body: string, commands: readonly Command[]): string {
  const link = (text: string, heading = text): string => `[${text}](#${anchorOf(heading)})`;
  const sections = Array.from(body.matchAll(/^## (.+)$/gm), ([, title]) => link(title!));
  const links = new Map<string, string[]>();
  for (const command of commands) {
    const prefix = pathOf(command.parent!);
    links.set(prefix, [...(links.get(prefix) ?? []), link(command.name(), pathOf(command))]);
  }
  const rows = [...links].map(([prefix, each]) => `| \`${prefix}\` | ${each.join(', ')} |\n`);
  return `## Contents\n\n${sections.join(' · ')}\n\n| begins with | commands |\n|---|---|\n${rows.join('')}`;
}

function tokens(): string {
  const rows = Object.entries(TOKENS).map(([name, token]) => {
    const written = writtenAs(name, token).map((each) => `\`${each}\``);
    return `| ${written.join(' ')} | ${token.meaning} | ${name in INPUT_TOKENS ? 'yes' : ''} |`;
  });
  return `## Formats

Templates for \`--format\` of \`consume\` and \`produce\` consist of text and these tokens:

| token | meaning | also in \`produce\` |
|---|---|---|
${rows.join('\n')}

The text can contain \`\\n\`, \`\\r\`, \`\\t\`, \`\\0\`, \`\\\\\` and \`\\x1f\`. Keys and values are printed byte for byte. With \`--json\`, those that are
not UTF-8 are printed as \`{"base64": "..."}\`.

### Binary keys and values

\`consume --unpack\` decodes binary integers in keys and values, in the notation of \`-s\` of kcat: \`key=i\`, \`'value=>q s'\`.

| character | meaning |
|---|---|
| \`b\` \`h\` \`i\` \`q\` | signed integer of 1, 2, 4 or 8 bytes |
| \`B\` \`H\` \`I\` \`Q\` | unsigned integer of 1, 2, 4 or 8 bytes |
| \`c\` | one character |
| \`s\` | the remaining bytes |
| \`$\` | the end: a record with more bytes is an error |
| \`>\` \`<\` | big-endian (default) or little-endian from here on |
| space | a space |

Filters such as \`--grep\` apply to the decoded text.
`;
}

function section(command: Command, types: TypeWriter): string {
  const connects = command.options.some(({ long }) => long === '--profile');
  // `start --brokers` is a number of brokers, not a connection option.
  const isCommon = (long = ''): boolean => connects && CONNECTION_OPTIONS.includes(long);
  const options = command.options.filter(({ hidden, long }) => !hidden && !isCommon(long));
  const rows = [
    ...command.registeredArguments.filter(({ description }) => description !== '').map(argumentRow),
    ...options.map(optionRow),
  ];
  const usage = `${pathOf(command)} ${command.usage()}`.trim();
  const path = pathOf(command).replace('sluice ', '');
  return [
    `### ${pathOf(command)}\n`,
    `${sentence(command.description())}${connects || RUNS_BROKERS.includes(path) ? '' : ' It does not connect to a cluster.'}\n`,
    codeBlock('', usage),
    ...(rows.length === 0 ? [] : [`| option | meaning |\n|---|---|\n${rows.join('\n')}\n`]),
    ...outputs(path, types),
  ].join('\n');
}

/** A paragraph for each kind of output of a command. Options with the same output share one. */
function outputs(path: string, types: TypeWriter): string[] {
  const names = new Map<string, string[]>();
  for (const [name, output] of Object.entries(JSON_OUTPUT)) {
    if (name !== path && !name.startsWith(`${path} --`)) continue;
    const key = JSON.stringify(output);
    names.set(key, [...(names.get(key) ?? []), name]);
  }
  return [...names.values()].map((same) => {
    const { kind, shape } = JSON_OUTPUT[same[0]!]!;
    const flags = same.map((name) => `\`${`${name} --json`.slice(path.length + 1)}\``);
    const prints = `${flags.join(' or ')} prints ${kind === 'value' ? 'one value' : 'one object per line'}`;
    const text = types.type(shape);
    const named = Object.keys(NAMED_TYPES).filter((name) => new RegExp(`\\b${name}\\b`).test(text));
    if (/^\w+(\[])?$/.test(text) && named.length === 1) return `${prints}: [\`${text}\`](#${anchorOf(named[0]!)}).\n`;
    const links = named.map((name) => `[\`${name}\`](#${anchorOf(name)})`).join(' and ');
    return `${prints}${links === '' ? '' : `, with ${links}`}:\n\n${codeBlock('ts', text)}`;
  });
}

function argumentRow(argument: Argument): string {
  return `| \`${argument.name()}\` | ${cell(argument.description)} |`;
}

function optionRow(option: Option): string {
  const value = option.defaultValue;
  const shown = typeof value === 'string' ? ` Default: \`${value}\`.` : '';
  const choices =
    option.argChoices === undefined ? '' : ` One of ${option.argChoices.map((each) => `\`${each}\``).join(', ')}.`;
  const period = option.description.endsWith('.') ? '' : '.';
  return `| \`${cell(option.flags)}\` | ${cell(option.description)}${period}${choices}${shown} |`;
}

function codeBlock(language: string, text: string): string {
  return `\`\`\`${language}\n${text}\n\`\`\`\n`;
}

function sentence(text: string): string {
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|');
}

writeGenerated('docs/cli.md', page());
