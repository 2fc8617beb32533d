/**
 * Command lines of 78167f8, which use every command and option that it has added since 786f72c. The options that connect
 * to a cluster are left out; the test adds them to each line.
 */
export interface CommandContext {
  /** A listener with SASL and without TLS. */
  readonly brokers: string;
  readonly tokenId: string;
}

/** Files in the working directory. */
export const FILES: Readonly<Record<string, string>> = {
  password: 'secret\n',
  'lines.txt': 'one\ntwo\n',
  'server.properties': 'num.partitions=2\n',
  'client.properties': `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret";
`,
};

const RESOURCES = [
  '--topic orders',
  '--group readers',
  '--transactional-id writer',
  '--token abc',
  '--tokens-of bob',
  '--cluster',
];
const ENTITIES = [
  ['--user ann --client-id app', 'producer_byte_rate'],
  ['--default-user --default-client-id', 'consumer_byte_rate'],
  ['--ip 192.0.2.1', 'connection_creation_rate'],
  ['--default-ip', 'connection_creation_rate'],
];

/** Run while a transaction hangs in the topic `hanging`. The user `admin` may do everything. */
export const commandLines = ({ brokers, tokenId }: CommandContext): { readonly args: string }[] =>
  [
    'certificates create --dir certs --host localhost --user ann --days 2 --json',
    `profile create local -b ${brokers} --user admin --password-file password --mechanism PLAIN --plaintext --json`,
    `profile create file -b ${brokers} --command-config client.properties --json`,
    'profile create tls -b localhost:1 --ca certs/ca.pem --certificate certs/ann.pem --json',
    'topics create orders',
    'produce orders lines.txt --encoding utf8 --transactional-id writer --transaction-timeout 30s --json',
    'transactions list --state CompleteCommit --state PrepareCommit --json',
    'transactions describe writer --json',
    'transactions terminate writer --json',
    'transactions find-hanging --topic hanging:0 --min-age 1m --json',
    'transactions abort hanging 0 --start-offset 0 --json',
    'cluster rebalance --replication-factor 1 --topic orders',
    'users create bob --password-file password --mechanism SCRAM-SHA-512',
    'users create ann --json',
    'users list --json',
    'users delete ann --json',
    'users delete bob --mechanism SCRAM-SHA-512',
    'tokens create --owner ann --renewer admin --lifetime 1h --json',
    'tokens list --owner ann --json',
    `tokens renew ${tokenId} --for 20m --json`,
    `tokens expire ${tokenId} --in 10m --json`,
    ...RESOURCES.flatMap((resource) => [
      `acls create --user ann ${resource} --operation all --json`,
      `acls list --user ann ${resource} --json`,
      `acls explain --user ann ${resource} --operation ${resource.startsWith('--tokens') ? 'create-tokens' : 'describe'} --host 127.0.0.1 --json`,
      `acls delete --user ann ${resource} --operation all --json`,
    ]),
    'acls create --user ann --topic secret --prefixed --deny --host 127.0.0.1 --operation read --json',
    'acls delete --user ann --topic secret --prefixed --deny --host 127.0.0.1 --operation read --json',
    ...ENTITIES.flatMap(([entity, quota]) => [
      `quotas set ${quota}=100000000 ${entity} --json`,
      `quotas list ${entity} --json`,
      `quotas remove ${quota} ${entity} --json`,
    ]),
    'doctor --topic orders --group readers --migration --config server.properties -v --json',
  ].map((args) => ({ args }));

/** Runs until SIGINT, after the first line of output. */
export const LINE_UNTIL_SIGNAL = 'console --host 127.0.0.1 --port 0 --login --json';
