/** The options for decoding records, which `consume` and `dead-letters` share. */
import type { Command } from 'commander';
import { registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';

/** `byDefault` says when records are decoded without --decode. */
export function addSchemaOptions(command: Command, byDefault: string): Command {
  return command
    .optionsGroup('Schemas:')
    .option('--decode', `decode schema-encoded records to JSON (default: ${byDefault})`)
    .option('--no-decode', 'print raw bytes without decoding')
    .addOption(registryOption())
    .option(
      '--schema-file <file>',
      'decode values with this schema file; repeat the option to add referenced files',
      collect,
      [],
    )
    .option('--key-schema-file <file>', 'like --schema-file, but for record keys', collect, [])
    .option(
      '--message <name>',
      'with --schema-file, the Protobuf message type for values that do not specify one (default: the first in the schema)',
    )
    .option('--key-message <name>', 'like --message, but for record keys');
}
