import type { SluiceCommand } from '../harness/sluice/sluice-command.ts';

export interface ConsumedRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly unknown[];
}

/** Reads all records of a topic, partition by partition. Returns none if the topic does not exist yet. */
export async function readRecords(
  command: SluiceCommand,
  topic: string,
  isolation: 'read_committed' | 'read_uncommitted' = 'read_committed',
): Promise<ConsumedRecord[]> {
  const consume = ['consume', topic, '--from-beginning', '--exit', '--json', '--isolation', isolation];
  const { code, stdout, stderr } = await command.run(consume);
  // A connector may be in the middle of a transaction.
  if (code !== 0 && !stderr.includes('open transaction')) return [];
  const lines = stdout.split('\n').filter(Boolean);
  return lines
    .map((line) => JSON.parse(line) as ConsumedRecord)
    .sort((one, other) => one.partition - other.partition || one.offset - other.offset);
}
