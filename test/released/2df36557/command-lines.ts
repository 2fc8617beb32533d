/**
 * Command lines of 2df36557, which use every command and option that it has added since a6113bd7. They run in the folder of
 * `jobs.json.gz`. The options that connect to a cluster are left out; the test adds them to each line.
 */
export interface CommandContext {
  readonly bucket: string;
  /** Of the last automatic backup. */
  readonly backupId: string;
  readonly capturedAt: number;
  readonly source: string;
  readonly sourceRegistry: string;
}

/** Files in the working directory. */
export const FILES: Readonly<Record<string, string>> = {
  'client.properties': 'security.protocol=PLAINTEXT\n',
  'cart.proto': 'syntax = "proto3"; import "item.proto"; message Cart { Item item = 1; }',
  'imports/item.proto': 'syntax = "proto3"; message Item { int32 id = 1; }',
};

/** For the source of the mirrors, before the other lines. */
export const SOURCE_LINES = [
  'topics create clicks',
  'schemas register carts cart.proto --import-path imports --json',
  'schemas check carts cart.proto --import-path imports --json',
];

export function commandLines({ bucket, backupId, capturedAt, source, sourceRegistry }: CommandContext): string[] {
  const time = new Date(capturedAt).toISOString();
  const retries = '--attempts 3 --backoff 1s';
  const job = `--name yearly --priority 2 ${retries}`;
  const store = `${bucket} --endpoint http://127.0.0.1:1 --region local --json`;
  const choice = '--topic events --exclude logs* --no-schemas --allow-incomplete --dry-run';
  const from = `--from ${source} --from-config client.properties`;
  return [
    ...[
      `create mails ${retries} --dead-letter-topic dlq.failed --keep-finished 1h --keep-ids 1m --lock 20s --order key --partitions 1 --replication-factor 1`,
      'create payments-due --group payers --no-dead-letter-topic',
      'pause mails --group mails',
      'resume mails --group mails',
      'limit mails 10 --per 1s --group mails',
      `add mails {"to":"ann"} --id first ${job} --delay 1h`,
      `add mails text --raw --key ann --at ${time}`,
      'jobs reports --state done --limit 5 --cursor 0-0 --group reports',
      'job reports done --group reports',
      'result reports done --wait 30s --group reports',
      'cancel mails first',
      `schedule mails nightly {} --cron @daily --time-zone Europe/Berlin ${job}`,
      'schedule mails hourly text --raw --every 1h',
      'schedules mails',
      'unschedule mails hourly',
      'redrive reports --from reports',
    ].map((line) => `queues ${line} --json`),
    'groups describe billing --seconds --json',
    'tier verify events --json',
    `tier restore ${store} ${choice} --as copy --backup ${backupId} --group readers`,
    `tier restore ${store} ${choice} --as copy --no-backup --no-groups`,
    `tier attach ${store} ${choice} --as archive --backup ${backupId}`,
    `tier attach ${store} ${choice} --as archive --no-backup`,
    `tier take-ownership ${store} --yes`,
    'backup create backups --exclude logs* --allow-incomplete --json',
    `backup restore backups ${choice} --as copy --no-groups --tier ${bucket} --json`,
    `backup restore backups ${choice} --as copy --no-groups --until ${time} --json`,
    'backup restore backups --offsets-only --group billing --dry-run --json',
    ...[
      `create clicks ${from} --topic clicks --exclude logs* --acls --no-schemas --config retention.ms=-1 --replication-factor 1 --throttle 50MB --yes`,
      'list',
      'describe plain',
      `alter guarded ${from} --from-registry ${sourceRegistry} --exclude logs* --throttle none`,
      'pause plain',
      'resume plain',
      'verify plain --full --topic orders',
      'promote guarded --topic payments --dry-run',
      'promote guarded --wait 1m --yes',
      'failover plain --topic orders --dry-run',
      'failover plain --wait 1m --yes',
      'delete plain --yes',
      `create again --from ${source} --from-registry ${sourceRegistry} --topic none --dry-run`,
    ].map((line) => `mirrors ${line} --json`),
    'schemas register drafts-value imports/item.proto',
    'queues create drafts',
    'queues add drafts {"id":1} --schema latest --json',
    'queues schedule drafts daily {"id":2} --every 1d --schema latest --json',
  ];
}

/** For the source, after `orders` has switched to `brokers`. */
export function wayBackLines(brokers: string): string[] {
  return [
    `mirrors create back --from ${brokers} --topic orders --exclude _schemas --reverse --replace-schemas --dry-run --json`,
  ];
}

/** After the tiered topic `events` was deleted. */
export function linesAfterDeletion(bucket: string): string[] {
  return [`tier purge ${bucket} --endpoint http://127.0.0.1:1 --region local --topic events --force --yes --json`];
}

/** After the node has stopped and lost its metadata. */
export const REPAIR_LINES = ['log restore-strays --data-dir data --rebuild-metadata --end-mirrors --json'];
