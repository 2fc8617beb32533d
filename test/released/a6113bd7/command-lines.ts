/**
 * Command lines of a6113bd7, which use every command and option that it has added since 78167f8. They run in the folder of
 * `features.json.gz`. The options that connect to a cluster are left out; the test adds them to each line.
 */
export interface CommandContext {
  readonly brokers: string;
  readonly registry: string;
  readonly bucket: string;
  /** Of the first backup. */
  readonly backupId: string;
  readonly emptyRegistry: string;
}

/** Files in the working directory. */
export const FILES: Readonly<Record<string, string>> = {
  'client.properties': 'security.protocol=PLAINTEXT\n',
  'server.properties': 'sluice.console.path=/console\n',
  'cart.avsc': '{"type":"record","name":"Cart","fields":[{"name":"order","type":"Order"}]}',
  'order.proto': 'syntax = "proto3"; message Order { int32 id = 1; string note = 2; }',
  'orders.txt': '{"id":1}|{"id":2}\n',
};

export function commandLines({ brokers, registry, bucket, backupId, emptyRegistry }: CommandContext): string[] {
  const files = '--schema-file order.proto --message Order --key-schema-file order.proto --key-message Order';
  const cart = 'carts cart.avsc --type AVRO --normalize --reference Order=avro-value:1';
  const store = `${bucket} --endpoint http://127.0.0.1:1 --region local --json`;
  const restore = '--topic events --replication-factor 1 --skip-existing --dry-run';
  const configs = '--config retention.ms=-1 --reset local.retention.ms --allow-expired';
  return [
    `profile create local -b ${brokers}`,
    'wait --min-brokers 1 --topic events --json',
    'queues list --json',
    'queues describe emails --json',
    'queues dead-letters emails --all --limit 5 --topic dlq.emails --json',
    'queues redrive emails --id 0:0 --topic dlq.emails --json',
    ...[
      'list --context . --prefix avro --deleted',
      'versions avro-value --deleted',
      'get --id 1',
      `register ${cart}`,
      `check ${cart} --against 1`,
      'register orders-key order.proto',
      'register orders-value order.proto',
      'diff protobuf-value --schema-file order.proto',
      'types --schema-file order.proto --name Value',
      'config carts --compatibility FULL --normalize true',
      'config carts --reset',
      'mode carts --set IMPORT --force',
      'mode carts --reset',
      'delete carts --permanent --yes',
    ].map((line) => `schemas ${line} --registry ${registry} --json`),
    `schemas import --from ${registry} --registry ${emptyRegistry} --dry-run --json`,
    'topics create orders',
    `produce orders orders.txt --key-separator | --schema latest --key-schema latest --framing header --registry ${registry}`,
    `produce orders orders.txt --key-separator | ${files}`,
    `consume orders --offset start --exit --decode --filter value.id==2 --registry ${registry} --json`,
    `consume orders --offset start --exit --decode ${files} --json`,
    'consume orders --offset start --exit --no-decode --json',
    'groups describe readers --stuck-after 1m --json',
    'groups skip readers --topic events:0 --offset 1 --wait 30s --execute --json',
    'cluster balancer --json',
    'tier status events --json',
    `tier list ${store}`,
    `tier attach ${store} ${restore} --as archive --allow-gaps`,
    'backup create backups --verify --json',
    'backup create others --full --topic events --json',
    'backup list backups --json',
    `backup verify backups --backup ${backupId} --json`,
    'backup prune backups --keep 1 --dry-run --json',
    `tier restore ${store} ${restore} ${configs} --allow-gaps --lost-records`,
    `backup restore backups --backup ${backupId} ${restore} ${configs} --no-groups --no-settings --json`,
    'backup restore backups --skip-existing --settings --no-acls --dry-run',
    `doctor --data-dir data --remote-storage ${bucket} --stuck-after 1m --json`,
    'cluster init --host localhost --dir secured --name secured --port 19092 --http-port 18092 --data-dir /var/lib/sluice --days 30 --json',
  ];
}

export function lineUntilSignal(registry: string): string {
  const schemas = `--registry ${registry} --registry-login --schema-file orders=order.proto --key-schema-file orders=order.proto`;
  return `console --host 127.0.0.1 --port 0 --config server.properties --set sluice.console.path=/kafka --ignore-host-acls ${schemas} --json`;
}

const NODE = '--container --config server.properties --data-dir node --set num.partitions=2 --json';

/** For the only controller of a cluster, whose listeners are in the environment, as in a container. */
export const NODE_LINES = [
  `config explain ${NODE}`,
  `start ${NODE} --detach --timeout 60s --schema-registry`,
  'wait --container',
  'topics create orders',
  'produce orders orders.txt',
  `stop ${NODE} --timeout 60s`,
];

/** After the log of `orders` has become a stray, and the directory was copied to `copy`. */
export const REPAIR_LINES = [
  `log restore-strays ${NODE} --only orders --replace --execute`,
  `cluster recover-quorum ${NODE} --from copy --execute`,
  `cluster recover-quorum ${NODE} --set controller.quorum.voters=1@127.0.0.1:1,2@127.0.0.1:2 --rejoin --execute`,
  `log restore-strays ${NODE} --rebuild-metadata --execute`,
];
