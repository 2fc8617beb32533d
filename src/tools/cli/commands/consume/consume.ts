/** `sluice consume` */
import { type Command, Option } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addSchemaOptions } from './schema-options.ts';

const HELP = `
Offsets:
  start, end       the first record in the log; the next record that arrives
  42, +10, -10     offset 42; 10 records after the start; 10 records before the end
  @TIME            the first record at or after a time: @2026-05-01, @2026-05-01T12:00:00Z (UTC unless a time zone is given),
                   @1795161433842 (epoch milliseconds, or seconds with 9 or 10 digits), @-1h (one hour ago)
  FROM:UNTIL       a range that excludes UNTIL; FROM: ends at the current end of the log, :UNTIL begins at the start

Formats: value, key-value, json, csv, or a template with
  %t topic   %p partition   %o offset   %k key   %v value   %T timestamp (ms)   %h headers (name=value,...)
  %K key size   %S value size   %H number of headers   %e leader epoch   %i number of the printed record, from 1   %% percent
  %k{hex} %v{base64} %v{json} %T{iso} %h{json}   \\n \\r \\t \\0 \\x1f \\\\
  %s is the same as %v, and %R is the value size as 4 bytes, as in kcat.

CSV: --format csv writes whole records, like the web console's export. --columns writes a report of decoded fields instead:
key, value, partition, offset, timestamp, or a path such as value.customer.name, key.id or headers.trace; total is short for
value.total. Formulas, long digit strings and digits with leading zeros get an apostrophe, so that spreadsheets keep them as text.

Binary keys and values: --unpack 'key=i' --unpack 'value=>q s' decodes integers, like kcat -s. b B h H i I q Q are integers
of 1, 2, 4 and 8 bytes (uppercase: unsigned), c is a character, s the remaining bytes, $ the end, > big-endian (default),
< little-endian, and a space is printed.

Searches:
  "orderId": 4711                    text in the key, the value or a header, ignoring JSON indentation
  key:ann value:lamp header:trace=7  text in a specific field; key=ann matches the entire key
  status == "FAILED" && total > 97   a --filter expression, which must come last
  text:"a == b"                      literal text that would otherwise be parsed as an expression

If nothing matches, a note on standard error says how the search was interpreted.

In a terminal, schema-encoded records and internal topics are shown as JSON, and JSON escapes as characters.
Pipes, files and --json receive the raw bytes unless you pass --decode, --columns, --registry or a schema file. --search and
--filter always match against decoded records. So does --grep, unless you pass --no-decode; it matches ü even if the JSON
escapes it as \\u00fc.

Examples:
  sluice consume orders --tail 20
  sluice consume orders --offset start --exit --json | jq .value
  sluice consume orders --offset @-1h:@-30m --grep-key '^eu-' --format '%T{iso} %k %v\\n'
  sluice consume orders --offset start --decode --filter 'value.orderId == 4711'
  sluice consume orders --offset start --exit --columns key,timestamp,value.total --output orders.csv
  sluice consume 'eu-.*' --regex --group billing --max 100`;

export function addConsumeCommand(program: Command): void {
  const command = addClientOptions(
    program
      .command('consume')
      .argument('<topics...>')
      .description(
        'consume and print records from topics; reads only new records unless --offset or --group is specified',
      ),
  )
    .option('-o, --offset <offset>', 'starting offset or offset range (see Offsets)')
    .option('--from-beginning', 'read from the earliest offset; equivalent to --offset start', false)
    .option('-p, --partition <list>', 'partition numbers, such as 0,2 or 0-3 (repeatable; default: all)', collect, [])
    .option('-n, --max <count>', 'stop after this many records')
    .addOption(
      new Option(
        '--tail <count>',
        "print this many of the newest records by timestamp, chosen from each partition's last records, and exit",
      ).conflicts(['group', 'offset', 'fromBeginning']),
    )
    .option(
      '-e, --exit',
      'stop at the end of the log instead of waiting for new records; fail if an open transaction hides records for 5 s',
      false,
    )
    .option('--idle <duration>', 'stop if no record arrives within this duration; fail if records remain unread')
    .option('-f, --format <format>', 'output format: value, key-value, json, csv, or a template (see Formats)', 'value')
    .addOption(
      new Option('--columns <fields>', 'write a CSV report with one column for each of these fields (see CSV)')
        .implies({ format: 'csv' })
        .conflicts('json'),
    )
    .option(
      '-s, --unpack <[key|value=]format>',
      'decode binary integers in keys and values (see Binary keys and values; repeatable)',
      collect,
      [],
    )
    .option(
      '-O, --output <file>',
      'output file, or - for standard output; a read that ends by itself and commits no offsets replaces an existing file only on success',
      '-',
    )
    .option(
      '--search <line>',
      "print only records that match this query, using the web console's search syntax (see Searches in --help)",
    )
    .option('--grep <regex>', 'print only records whose key or value matches this regular expression')
    .option('--grep-key <regex>', 'print only records whose key matches this regular expression')
    .option('--grep-value <regex>', 'print only records whose value matches this regular expression')
    .option('--invert-match', 'print only records that do not match', false)
    .option('--filter <expression>', 'print only records that satisfy this expression, such as value.orderId == 4711')
    .option('-r, --regex', 'treat the topic names as regular expressions that must match the entire name', false)
    .addOption(
      new Option(
        '--isolation <level>',
        'isolation level; read_committed hides records from open and aborted transactions',
      )
        .choices(['read_uncommitted', 'read_committed'])
        .default('read_committed'),
    )
    .option('--rack <rack>', 'read from replicas in this rack, if the brokers have a rack-aware replica selector');
  addSchemaOptions(command, 'only when printing to a terminal')
    .optionsGroup('Consumer group:')
    .option(
      '-g, --group <group>',
      'join this consumer group and resume from its committed offsets; partitions without one start at --offset, by default the earliest',
    )
    .addOption(
      new Option('--group-protocol <protocol>', 'group rebalance protocol; consumer selects the KIP-848 protocol')
        .choices(['classic', 'consumer'])
        .default('classic'),
    )
    .option('--instance-id <id>', 'group.instance.id to use for static membership')
    .option('--no-commit', 'do not commit offsets')
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./consume-records.ts')).consumeRecords));
}
