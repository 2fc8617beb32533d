export interface ImportOptions {
  /** The option that chooses the cluster, such as `--brokers a:9092`. */
  readonly target: string;
  readonly topic: string;
  /** The browser does not tell the folder. */
  readonly file: string;
  readonly format: 'lines' | 'jsonl' | 'csv';
  readonly keepsPartitions: boolean;
}

/** The command that sends the same file; null for CSV, which the command line does not read. */
export function importCommand({ target, topic, file, format, keepsPartitions }: ImportOptions): string | null {
  if (format === 'csv') return null;
  const options = [format === 'jsonl' && '--format json', format === 'jsonl' && keepsPartitions && '--keep-partitions'];
  const quoted = /^[\w.-]+$/.test(file) ? file : `'${file.replaceAll("'", String.raw`'\''`)}'`;
  return ['sluice produce', ...options, target, '--', topic, quoted].filter(Boolean).join(' ');
}
