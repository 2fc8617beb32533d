/** Options that `produce` and `perf` share. */
import { type Command, Option } from 'commander';
import type { ProducerOptions } from '../../../client/producer/options.ts';
import type { CodecName } from '../../../common/records/compression/codecs.ts';

export interface BatchOptions {
  readonly compression: CodecName;
  readonly acks: string;
  readonly linger: string;
  readonly batchSize: string;
}

export function addBatchOptions(command: Command): Command {
  return command
    .addOption(
      new Option('-z, --compression <codec>', 'compression of the batches')
        .choices(['none', 'gzip', 'snappy', 'lz4', 'zstd'])
        .default('none'),
    )
    .addOption(acksOption())
    .option('--linger <duration>', 'how long a batch waits for more records', '5ms')
    .option('--batch-size <bytes>', 'maximum size of a batch', '256KiB');
}

export function acksOption(): Option {
  return new Option('--acks <acks>', 'acknowledgements to wait for: of all in-sync replicas, of the leader, or none')
    .choices(['all', '1', '0'])
    .default('all');
}

export function parseAcks(text: string): ProducerOptions['acks'] {
  return text === 'all' ? 'all' : text === '1' ? 1 : 0;
}
