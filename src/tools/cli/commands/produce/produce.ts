/** `sluice produce` */
import { type Command, Option } from 'commander';
import { addClientOptions, registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addBatchOptions } from '../../input/producer-options.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
By default, each line is the value of a record without a key. Other formats:
  --key-separator :       each line is KEY:VALUE
  --format '%k %v\\n'      a template: %k key, %v value, %t topic, %p partition, %T timestamp, with text between them
  --format json           each line is a JSON object as \`consume --json\` prints it; only "value" is required
  --whole                 each file is one record

Lines end with LF or CRLF, or with CR if there is no LF. With --delimiter '\\n' only LF ends a line, and any CR is part of the value.
Files with keys, templates or JSON are checked to their end before anything is sent; standard input is sent as it arrives.
Input is sent byte for byte, except that a byte-order mark is dropped and UTF-16 with such a mark is converted to UTF-8.

With a schema, keys or values are JSON. --schema takes latest or 3 for a version of the subject TOPIC-value, SUBJECT or
SUBJECT:3 for another subject, or id:17. Records that are encoded with --schema-file name no schema.

Examples:
  sluice produce logs /var/log/syslog --compression zstd
  printf 'a:1\\nb:2\\n' | sluice produce orders --key-separator :
  sluice produce orders orders.csv --transactional-id import    consumers with read_committed see all lines or none
  sluice produce orders orders.jsonl --schema latest
  sluice consume orders --offset :end --json | sluice produce orders-copy --format json`;

export function addProduceCommand(program: Command): void {
  const produce = addClientOptions(
    program
      .command('produce')
      .argument('<topic>', 'topic to send to')
      .argument('[files...]', 'files to read; - or no file is standard input')
      .description('send the lines of files or of standard input as records'),
  )
    .option('-K, --key-separator <text>', 'text between key and value in each line (default: records have no key)')
    .option('-f, --format <format>', "value, json, or a template such as '%k %v\\n'")
    .option('-D, --delimiter <text>', 'text that ends a record instead of a newline, such as \\0')
    .option('--encoding <name>', 'convert the input from this encoding to UTF-8, such as windows-1252 or utf-16le')
    .option('-w, --whole', 'send each file as one record', false)
    .option('-k, --key <text>', 'key for records without one')
    .option('-H, --header <key=value>', 'header to add to every record (repeatable)', collect, [])
    .option('-Z, --tombstones', 'send a null value instead of an empty one', false)
    .option('-p, --partition <number>', 'send all records to this partition')
    .option('--keep-partitions', 'with --format json, send each record to the partition that its line names', false)
    .addOption(
      new Option(
        '--partitioner <name>',
        'default hashes the key, or picks a new partition per batch if there is no key; round-robin ignores keys',
      )
        .choices(['default', 'round-robin'])
        .default('default'),
    );
  addBatchOptions(produce)
    .option('--transactional-id <id>', 'send the whole input in one transaction, which commits at its end')
    .option('--transaction-timeout <duration>', 'the cluster aborts the transaction if it takes longer', '60s')
    .option('--report', 'print TOPIC PARTITION OFFSET TIMESTAMP of each acknowledged record', false)
    .optionsGroup('Schemas:')
    .addOption(
      new Option('--schema <schema>', 'encode values from JSON with a registered schema, such as latest').conflicts(
        'schemaFile',
      ),
    )
    .addOption(new Option('--key-schema <schema>', 'the same for keys').conflicts('keySchemaFile'))
    .option(
      '--schema-file <file>',
      'encode values with this schema; repeat it for files that the first refers to',
      collect,
      [],
    )
    .option('--key-schema-file <file>', 'the same for keys', collect, [])
    .option('--message <name>', 'the Protobuf message of values (default: the first)')
    .option('--key-message <name>', 'the same for keys')
    .addOption(
      new Option('--framing <place>', 'where records name their schema (default: prefix)').choices([
        'prefix',
        'header',
      ]),
    )
    .addOption(registryOption())
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./produce-files.ts')).produceFiles));
}
