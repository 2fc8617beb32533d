/** `sluice produce` */
import { type Command, Option } from 'commander';
import { PARTITIONERS } from '../../../../client/producer/partitioner.ts';
import { addClientOptions, registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addBatchOptions } from '../../input/producer-options.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
By default, each line is the value of a record without a key. Other formats:
  --key-separator :       each line is KEY:VALUE
  --format '%k %v\\n'      a template: %k key, %v value, %t topic, %p partition, %T timestamp, with text between them
  --format '%v{base64}'   keys and values can be {base64}, {hex} or {json}, and timestamps {s} or {iso}
  --format json           each line is a JSON object as \`consume --json\` or \`kcat -J\` prints it; only "value" is required
  --format csv            each row is a JSON object whose names come from the header; an export restores its records
  --whole                 each file is one record

A .csv file and JSON that spans several lines are rejected unless you choose a format. --format value sends their lines.
A timestamp that seems to be in seconds is rejected, unless the record also has an offset.

CSV cells stay strings, unless a schema gives the field another type. The first row shows whether the separator is a comma,
semicolon, tab or |. A file that two of them fit is rejected, unless --separator names one.
For a file without a header, name the columns with --columns id,name,price. A first row that begins with a number, a date or a
UUID, or has a cell such as 19.90 or 007, is rejected, unless --columns first-row confirms that it is the header.
A header with "value" and only some of the other columns of an export needs --rows records or --rows objects.

Lines end with LF or CRLF, or with CR if there is no LF. With --delimiter '\\n' only LF ends a line, and any CR is part of the value.
Files with keys, templates, JSON or CSV are fully validated before anything is sent; standard input is sent as it arrives.
Input is sent byte for byte, except that a byte-order mark is dropped and UTF-16 with such a mark is converted to UTF-8.

A tombstone deletes a key only in its own partition. If kcat or another librdkafka client wrote the key with its default
partitioner, add --partitioner consistent-random.

With a schema, keys or values are JSON. --schema takes latest or 3 for a version of the subject TOPIC-value, SUBJECT or
SUBJECT:3 for another subject, or id:17. Records encoded with --schema-file carry no schema ID.

Examples:
  sluice produce logs /var/log/syslog --compression zstd
  printf 'a:1\\nb:2\\n' | sluice produce orders --key-separator :
  sluice produce orders orders.csv --format csv --key-column order_id
  sluice produce orders orders.txt --transactional-id import    consumers with read_committed see all lines or none
  sluice produce orders orders.jsonl --schema latest
  sluice consume orders --offset :end --json | sluice produce orders-copy --format json`;

export function addProduceCommand(program: Command): void {
  const produce = addClientOptions(
    program
      .command('produce')
      .argument('<topic>', 'topic to send to')
      .argument('[files...]', 'input files; omit or use - to read standard input')
      .description('produce one record for each line or CSV row read from files or standard input'),
  )
    .option(
      '-K, --key-separator <text>',
      'separator between the key and value in each line (default: records have no key)',
    )
    .option('-f, --format <format>', "input format: value, json, csv, or a template such as '%k %v\\n'")
    .option(
      '--columns <names>',
      'with --format csv, the column names of a file without a header, or first-row to confirm its header',
    )
    .option(
      '--separator <character>',
      "with --format csv, the character between cells, such as ';' or '\\t' (default: the first row decides)",
    )
    .option('--key-column <name>', 'with --format csv, the column that holds the key (default: records have no key)')
    .addOption(
      new Option('--rows <kind>', 'with --format csv, what the rows are (default: the header decides)').choices([
        'records',
        'objects',
      ]),
    )
    .option('-D, --delimiter <text>', 'record delimiter to use instead of a newline, such as \\0')
    .option(
      '--encoding <name>',
      'convert the input from this encoding to UTF-8, such as windows-1252, cp949 or utf-16le',
    )
    .option('-w, --whole', 'send each file as one record', false)
    .option('-k, --key <text>', 'default key for records that have no key')
    .option('-H, --header <key=value>', 'header to add to every record (repeatable)', collect, [])
    .option('-Z, --tombstones', 'send empty values as null (tombstones)', false)
    .option('-p, --partition <number>', 'send all records to this partition')
    .option(
      '--keep-partitions',
      'with --format json or csv, send each record to the partition that the input specifies',
      false,
    )
    .addOption(
      new Option(
        '--partitioner <name>',
        "partitioning strategy: default hashes keys like Kafka's Java client, consistent-random like kcat and other librdkafka clients; round-robin ignores keys",
      )
        .choices(PARTITIONERS)
        .default('default'),
    );
  addBatchOptions(produce)
    .option('--transactional-id <id>', 'send all records in a single transaction that commits at the end of the input')
    .option(
      '--transaction-timeout <duration>',
      'maximum time the transaction can stay open before the cluster aborts it',
      '60s',
    )
    .option('--report', 'print TOPIC PARTITION OFFSET TIMESTAMP for each acknowledged record', false)
    .optionsGroup('Schemas:')
    .addOption(
      new Option('--schema <schema>', 'encode JSON values with this schema version, such as latest').conflicts(
        'schemaFile',
      ),
    )
    .addOption(new Option('--key-schema <schema>', 'like --schema, but for record keys').conflicts('keySchemaFile'))
    .option(
      '--schema-file <file>',
      'encode values with this schema file; repeat the option to add referenced files',
      collect,
      [],
    )
    .option('--key-schema-file <file>', 'like --schema-file, but for record keys', collect, [])
    .option('--message <name>', 'Protobuf message type for values (default: the first in the schema)')
    .option('--key-message <name>', 'like --message, but for record keys')
    .addOption(
      new Option('--framing <place>', 'where to store the schema ID in each record (default: prefix)').choices([
        'prefix',
        'header',
      ]),
    )
    .addOption(registryOption())
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./produce-files.ts')).produceFiles));
}
