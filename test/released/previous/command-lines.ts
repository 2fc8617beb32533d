/**
 * Command lines that follow the manual of 0.10.0. Arguments are separated by single spaces, and the test adds the options that
 * connect to the cluster.
 */

/** The files in the working directory. */
export const FILES: Readonly<Record<string, string>> = {
  'lines.txt': 'one\ntwo\n',
  'orders.txt': '{"id":1}|{"id":2}\n',
  'orders.csv': 'id,total\n1,19.90\n',
  'order.proto': 'syntax = "proto3"; message Order { int32 id = 1; string note = 2; }',
  'cart.avsc': '{"type":"record","name":"Cart","fields":[{"name":"order","type":"Order"}]}',
  'server.properties': 'num.partitions=2\n',
  'admin.properties': `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="secret";
`,
};

/** For two brokers, where the user `admin` may do everything. */
export const RECORD_LINES: readonly string[] = [
  'wait --min-brokers 2 --json',
  'topics create orders --partitions 2 --replication-factor 1 --config retention.ms=-1 --if-not-exists --json',
  'topics create copies --replica-assignment 1:2 --config min.insync.replicas=2 --json',
  'topics alter orders --partitions 3 --config segment.ms=600000 --reset retention.ms --yes --json',
  'produce orders lines.txt -k ann -H from=test -z lz4 --acks all --linger 1ms --batch-size 1000 --json',
  'produce orders lines.txt -p 0 --transactional-id writer --transaction-timeout 30s --json',
  'produce orders orders.csv --format csv --rows objects --key-column id --json',
  'consume orders --from-beginning --exit --format csv --columns key,value.total',
  'consume orders --from-beginning --exit --isolation read_committed --rack west --json',
  'consume orders --from-beginning --max 1 --search one --json',
  'consume orders --from-beginning --max 1 --group billing --instance-id one --no-commit',
  'topics list --internal --json',
  'topics describe orders --all-configs --json',
  'topics describe --at-min-isr --json',
  'topics offsets --internal --json',
  'topics producers orders --json',
  'transactions list --json',
  'transactions describe writer --json',
  'groups reset-offsets workers --topic orders --to-earliest --execute --json',
  'groups list --json',
  'groups describe workers --json',
  'groups delete-offsets workers --topic orders:0 --execute --json',
  'groups delete workers --yes --json',
  'topics delete-records orders --before end -p 1-2 --yes --json',
  'topics delete-records --regex ord.* --before end --yes --json',
  'config alter topic orders --set retention.ms=1d --yes --json',
  'config describe topic orders --all --json',
  'cluster describe --json',
  'cluster log-dirs --json',
  'cluster features --downgrade group.version=0 --unsafe --dry-run --json',
  'cluster rebalance --topic orders --execute --throttle 50MiB --watch --json',
  'perf produce orders -n 20 -s 10 --batch-size 1000 --json',
  'topics delete copies missing --if-exists --yes --json',
];

const ACL_RESOURCES = ['--topic orders', '--token abc', '--tokens-of bob', '--cluster'];

/** For the same cluster. */
export const securityLines = ({ tokenId }: { readonly tokenId: string }): string[] => [
  'users create ann --json',
  'users list --json',
  ...ACL_RESOURCES.flatMap((resource) => [
    `acls create --user ann ${resource} --operation all --json`,
    `acls list --user ann ${resource} --json`,
    `acls explain --user ann ${resource} --operation ${resource.includes('tokens-of') ? 'create-tokens' : 'describe'} --host 127.0.0.1 --json`,
    `acls delete --user ann ${resource} --operation all --yes --json`,
  ]),
  'quotas set consumer_byte_rate=100MiB --default-user --json',
  'quotas list --default-user --json',
  'quotas remove consumer_byte_rate --default-user --yes --json',
  'tokens create --owner ann --renewer admin --lifetime 1h --json',
  'tokens list --owner ann --json',
  `tokens renew ${tokenId} --for 20m --json`,
  `tokens expire ${tokenId} --in 10m --yes --json`,
  'users delete ann --delete-acls --yes --json',
];

const JOB = '--name yearly --priority 2 --attempts 3 --backoff 1s';
const PROTOBUF = '--schema-file order.proto --message Order --key-schema-file order.proto --key-message Order';
const CART = 'carts cart.avsc --type AVRO --normalize --reference Order=avro-value:1';

/** For a broker on the release's `features.json.gz`. */
export const featureLines = ({ bucket }: { readonly bucket: string }): string[] => [
  ...[
    'create mails --attempts 3 --backoff 1s --dead-letter-topic dlq.failed --keep-finished 1h --keep-ids 1m --lock 20s --order key --partitions 1',
    'create payments --no-dead-letter-topic',
    `add mails {"to":"ann"} --id first ${JOB} --delay 1h`,
    'add mails text --raw --key ann',
    'jobs mails --state waiting --limit 5 --cursor 0-0',
    'job mails first',
    'cancel mails first --group mails --yes',
    `schedule mails nightly {} --cron @daily --time-zone Europe/Berlin ${JOB}`,
    'schedule mails hourly text --raw --every 1h',
    'schedules mails',
    'pause mails',
    'resume mails',
    'list',
    'describe emails',
    'dead-letters emails',
    'redrive emails --yes',
  ].map((line) => `queues ${line} --json`),
  ...[`register ${CART}`, `check ${CART}`, 'config carts --compatibility FULL --normalize true', 'list'].map(
    (line) => `schemas ${line} --json`,
  ),
  'groups dead-letters emails --json',
  'groups redrive emails --yes --json',
  'topics create orders',
  `produce orders orders.txt --key-separator | ${PROTOBUF}`,
  `consume orders --from-beginning --exit --decode ${PROTOBUF} --json`,
  'tier status events --json',
  `tier list ${bucket} --region local --json`,
  `tier attach ${bucket} --region local --topic events --exclude logs* --as archive --dry-run --json`,
  `tier restore ${bucket} --region local --topic events --as copy --allow-expired --dry-run --json`,
  'backup list backups --json',
  'backup verify backups --json',
  'backup restore backups --topic events --as copy --no-groups --allow-expired --dry-run --json',
];

/** These need no cluster. `brokers` is only stored. */
export const localLines = ({ brokers }: { readonly brokers: string }): string[] => [
  '--version',
  'certificates create --dir certs --host localhost --user ann --days 2 --json',
  `profile create secured -b ${brokers} --ca certs/ca.pem --certificate certs/ann.pem --json`,
  'profile list --json',
  'profile delete secured --yes --json',
  'cluster init --host localhost --dir secured --days 30 --json',
  'config explain --changed --config server.properties --host 127.0.0.1 --set num.partitions=3 --json',
  ...['bash', 'zsh', 'fish'].map((shell) => `completion ${shell} --name s`),
];

const NODE = '--container --config server.properties --data-dir node --json';

/** For a node whose listeners are in the environment, as in a container. */
export const CONTAINER_LINES: readonly string[] = [
  `config explain ${NODE}`,
  `start ${NODE} --detach --no-fsync --timeout 60s`,
  'wait --container',
  `stop ${NODE} --timeout 60s`,
  `log restore-strays ${NODE} --dry-run`,
  `cluster recover-quorum ${NODE} --dry-run`,
];

/** Runs until a signal, for the broker of `featureLines`. */
export const CONSOLE_LINE =
  'console --host 127.0.0.1 --port 0 --ignore-host-acls --registry-login --schema-file orders=order.proto --key-schema-file orders=order.proto --json';
