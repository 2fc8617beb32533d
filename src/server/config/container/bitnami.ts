/** Emulates Bitnami's Kafka image: `KAFKA_CFG_*`, credentials in variables, and keystores with fixed names. */

import { splitList } from '../../../common/base/text/split-list.ts';
import { optionForVariable, spelledName } from '../environment.ts';
import { jaasFileOf } from '../jaas-file.ts';
import type { ContainerSettings } from './settings.ts';

export interface BitnamiVariables {
  readonly clusterId: string | undefined;
  readonly values: ReadonlyMap<string, string>;
}

interface User {
  readonly name: string;
  readonly password: string;
}

/** For each of these, `NAME_FILE` can point to a file that contains the value. */
const VARIABLES: readonly string[] = [
  'ALLOW_PLAINTEXT_LISTENER',
  'KAFKA_CERTIFICATE_PASSWORD',
  'KAFKA_CLIENT_LISTENER_NAME',
  'KAFKA_CLIENT_PASSWORDS',
  'KAFKA_CLIENT_SASL_MECHANISM',
  'KAFKA_CLIENT_USERS',
  'KAFKA_CONTROLLER_PASSWORD',
  'KAFKA_CONTROLLER_USER',
  'KAFKA_ENABLE_KRAFT',
  'KAFKA_INITIAL_CONTROLLERS',
  'KAFKA_INTER_BROKER_PASSWORD',
  'KAFKA_INTER_BROKER_USER',
  'KAFKA_KRAFT_CLUSTER_ID',
  'KAFKA_SKIP_KRAFT_STORAGE_INIT',
  'KAFKA_TLS_CLIENT_AUTH',
  'KAFKA_TLS_TRUSTSTORE_FILE',
  'KAFKA_TLS_TYPE',
  'KAFKA_ZOOKEEPER_PROTOCOL',
];
const LISTENER_CLIENT_AUTH = /^KAFKA_TLS_(\w+)_CLIENT_AUTH$/;
const CONFIG_DIRECTORIES = ['/bitnami/kafka/config', '/opt/bitnami/kafka/config'];
const INIT_SCRIPTS = '/docker-entrypoint-initdb.d';
const DEFAULT_MECHANISMS = 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512';
const USER_NAME = /^[^\s="';\\]+$/;

export function bitnamiOptionName(variable: string): string {
  const plain = variable
    .replace('KAFKA_CFG_', 'KAFKA_')
    .replace(/^KAFKA_LISTENER_NAME_SASL_(SSL|PLAINTEXT)_/, 'KAFKA_LISTENER_NAME_SASL__$1_');
  return optionForVariable(plain) ?? spelledName(plain);
}

/** Returns undefined if no Bitnami variable is set. */
export function takeBitnamiVariables(settings: ContainerSettings): BitnamiVariables | undefined {
  const present = [...settings.variables.keys()];
  const values = new Map<string, string>();
  for (const variable of [...VARIABLES, ...present.filter((each) => LISTENER_CLIENT_AUTH.test(each))]) {
    const [given, path] = [settings.take(variable), settings.take(`${variable}_FILE`)];
    const value = path === undefined ? given : settings.read(path, `${variable}_FILE`);
    if (value !== undefined) values.set(variable, value);
  }
  if (values.size === 0 && !present.some((each) => each.startsWith('KAFKA_CFG_'))) return undefined;
  return { clusterId: values.get('KAFKA_KRAFT_CLUSTER_ID'), values };
}

/** Adds options that are not set yet. Returns KAFKA_OPTS, with the JAAS file if one is mounted. */
export function applyBitnami(settings: ContainerSettings, variables: BitnamiVariables): string | undefined {
  const { values } = variables;
  rejectUnsupported(settings, variables);
  // Strip the trailing directory IDs: in Sluice, a new node generates its own.
  const voters = values.get('KAFKA_INITIAL_CONTROLLERS')?.replace(/(:\d+):[\w-]+/g, '$1');
  settings.setDefault('controller.quorum.voters', voters, 'KAFKA_INITIAL_CONTROLLERS');
  const given = settings.variables.get('KAFKA_OPTS');
  const mounted = jaasFileOf({ KAFKA_OPTS: given }) === undefined ? findFile(settings, 'kafka_jaas.conf') : undefined;
  const javaOptions = mounted === undefined ? given : `${given ?? ''} -Djava.security.auth.login.config=${mounted}`;
  applySasl(settings, variables, { hasJaasFile: jaasFileOf({ KAFKA_OPTS: javaOptions }) !== undefined });
  return javaOptions;
}

function findFile(settings: ContainerSettings, name: string): string | undefined {
  return settings.find(CONFIG_DIRECTORIES.map((directory) => `${directory}/${name}`));
}

function rejectUnsupported(settings: ContainerSettings, { values }: BitnamiVariables): void {
  const { problems } = settings;
  if ((values.get('KAFKA_ZOOKEEPER_PROTOCOL') ?? 'PLAINTEXT') !== 'PLAINTEXT')
    problems.push(
      'KAFKA_ZOOKEEPER_PROTOCOL: only PLAINTEXT is translated; use the options in docs/runbooks/zookeeper.md instead',
    );
  const allowsPlaintext = /^(yes|true|1)$/i.test(values.get('ALLOW_PLAINTEXT_LISTENER') ?? 'yes');
  if (!allowsPlaintext && !settings.listeners().some(({ protocol }) => /SSL|SASL/.test(protocol)))
    problems.push('ALLOW_PLAINTEXT_LISTENER: forbids plaintext-only brokers, but no listener uses TLS or SASL');
  const scripts = settings.find([INIT_SCRIPTS]);
  if (scripts !== undefined && settings.files.fileSystem.list(scripts).some(({ name }) => name.endsWith('.sh')))
    problems.push(`${INIT_SCRIPTS}: the image does not run init scripts; run them in a separate service`);
}

export function applyBitnamiTls(settings: ContainerSettings, { values }: BitnamiVariables): void {
  settings.setDefault('ssl.client.auth', values.get('KAFKA_TLS_CLIENT_AUTH'), 'KAFKA_TLS_CLIENT_AUTH');
  settings.setDefault('ssl.client.auth', 'required');
  for (const [variable, value] of values) {
    const listener = LISTENER_CLIENT_AUTH.exec(variable)?.[1]?.toLowerCase();
    if (listener !== undefined) settings.setDefault(`listener.name.${listener}.ssl.client.auth`, value, variable);
  }
  const type = values.get('KAFKA_TLS_TYPE')?.toLowerCase() ?? 'jks';
  if (type !== 'jks' && type !== 'pem') return void settings.problems.push('KAFKA_TLS_TYPE: allowed: JKS, PEM');
  const need = (name: string): string | undefined => {
    const path = findFile(settings, `certs/${name}`);
    if (path === undefined)
      settings.problems.push(`${CONFIG_DIRECTORIES[0]}/certs/${name}: is missing, and TLS needs it`);
    return path;
  };
  const content = (name: string): string | undefined => {
    const path = need(name);
    return path && settings.read(path, name);
  };
  const password = values.get('KAFKA_CERTIFICATE_PASSWORD');
  const origin = 'KAFKA_CERTIFICATE_PASSWORD';
  if ((settings.get('ssl.keystore.location') ?? settings.get('ssl.keystore.key')) === undefined) {
    if (type === 'jks') settings.setDefault('ssl.keystore.location', need('kafka.keystore.jks'));
    else {
      settings.setDefault('ssl.keystore.key', content('kafka.keystore.key'));
      settings.setDefault('ssl.keystore.certificate.chain', content('kafka.keystore.pem'));
    }
  }
  if ((settings.get('ssl.truststore.location') ?? settings.get('ssl.truststore.certificates')) === undefined) {
    const path = values.get('KAFKA_TLS_TRUSTSTORE_FILE') ?? need(`kafka.truststore.${type}`);
    settings.setDefault('ssl.truststore.location', path);
  }
  settings.setDefault('ssl.key.password', password, origin);
  if (type === 'pem') return;
  settings.setDefault('ssl.keystore.password', password, origin);
  settings.setDefault('ssl.truststore.password', password, origin);
}

/** Reports ignored TLS variables, because whoever sets one expects encryption or mutual TLS. */
export function ignoreBitnamiTls(settings: ContainerSettings, { values }: BitnamiVariables, reason: string): void {
  for (const variable of values.keys()) if (variable.startsWith('KAFKA_TLS_')) settings.ignored.set(variable, reason);
}

function applySasl(
  settings: ContainerSettings,
  variables: BitnamiVariables,
  { hasJaasFile }: { readonly hasJaasFile: boolean },
): void {
  const listeners = settings.listeners().filter(({ protocol }) => protocol.startsWith('SASL_'));
  if (listeners.length > 0) settings.setDefault('sasl.enabled.mechanisms', DEFAULT_MECHANISMS);
  const mechanisms = splitList(settings.get('sasl.enabled.mechanisms') ?? DEFAULT_MECHANISMS);
  const clients = usersOf(settings, variables, 'CLIENT');
  // The controller creates the users, even if it has no listener for them.
  const isController = settings.get('process.roles') === 'controller';
  if (listeners.length > 0 || isController) addScramUsers(settings, clients, mechanisms);
  else if (clients.length > 0)
    settings.ignored.set('KAFKA_CLIENT_USERS', 'no listener has SASL, so clients do not authenticate');
  for (const { name } of listeners) {
    const prefix = `listener.name.${name.toLowerCase()}`;
    const role = roleOf(settings, name);
    if (role === 'CONTROLLER')
      settings.setDefault(`${prefix}.sasl.enabled.mechanisms`, settings.get('sasl.mechanism.controller.protocol'));
    if (hasJaasFile) continue;
    const own = settings.get(`${prefix}.sasl.enabled.mechanisms`);
    const withoutJaas = (own === undefined ? mechanisms : splitList(own))
      .map((mechanism) => ({ mechanism, option: `${prefix}.${mechanism.toLowerCase()}.sasl.jaas.config` }))
      .filter(({ mechanism, option }) => /^(PLAIN|SCRAM-)/.test(mechanism) && settings.get(option) === undefined);
    const users = role === 'CLIENT' ? clients : usersOf(settings, variables, role);
    // Bitnami's image would fall back to a well-known default password.
    if (users.length === 0 && withoutJaas.length > 0 && !hasOwnJaas(settings, prefix))
      settings.problems.push(`${passwordVariable(role)}: is missing, and listener ${name} needs it`);
    const login = role === 'CLIENT' ? undefined : users[0];
    const accepted = role === 'INTER_BROKER' ? [...clients, ...users] : users;
    for (const { mechanism, option } of withoutJaas)
      settings.set(option, jaasText(mechanism, login, accepted), passwordVariable(role));
  }
}

type Role = 'CLIENT' | 'INTER_BROKER' | 'CONTROLLER';

function roleOf(settings: ContainerSettings, listener: string): Role {
  if (settings.controllerListeners().includes(listener)) return 'CONTROLLER';
  const name = settings.get('inter.broker.listener.name') ?? settings.get('security.inter.broker.protocol');
  return listener === (name?.toUpperCase() ?? 'INTERNAL') ? 'INTER_BROKER' : 'CLIENT';
}

function hasOwnJaas(settings: ContainerSettings, prefix: string): boolean {
  return splitList(DEFAULT_MECHANISMS.toLowerCase()).some(
    (mechanism) => settings.get(`${prefix}.${mechanism}.sasl.jaas.config`) !== undefined,
  );
}

function passwordVariable(role: Role): string {
  return role === 'CLIENT' ? 'KAFKA_CLIENT_PASSWORDS' : `KAFKA_${role}_PASSWORD`;
}

function usersOf(settings: ContainerSettings, { values }: BitnamiVariables, role: Role): User[] {
  const variable = role === 'CLIENT' ? 'KAFKA_CLIENT_USERS' : `KAFKA_${role}_USER`;
  const split = (text: string): string[] => (role === 'CLIENT' ? text.split(/[\s,;]+/) : [text]).filter(Boolean);
  const names = split(values.get(variable) ?? (role === 'CONTROLLER' ? 'controller_user' : 'user'));
  const passwords = split(values.get(passwordVariable(role)) ?? '');
  if (passwords.length === 0) return [];
  if (names.length !== passwords.length)
    settings.problems.push(`${passwordVariable(role)}: needs one password for each user in ${variable}`);
  if (!names.every((name) => USER_NAME.test(name)))
    settings.problems.push(`${variable}: a name must not contain spaces, quotes, backslashes, = or ;`);
  return passwords.map((password, index) => ({ name: names[index] ?? '', password }));
}

function jaasText(mechanism: string, login: User | undefined, accepted: readonly User[]): string {
  const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;
  const isPlain = mechanism === 'PLAIN';
  const words = [
    `org.apache.kafka.common.security.${isPlain ? 'plain.Plain' : 'scram.Scram'}LoginModule required`,
    ...(login === undefined ? [] : [`username=${quoted(login.name)}`, `password=${quoted(login.password)}`]),
    ...(isPlain ? accepted.map(({ name, password }) => `user_${name}=${quoted(password)}`) : []),
  ];
  return `${words.join(' ')};`;
}

function addScramUsers(settings: ContainerSettings, users: readonly User[], mechanisms: readonly string[]): void {
  const entries = mechanisms
    .filter((mechanism) => mechanism.startsWith('SCRAM-'))
    .flatMap((mechanism) => users.map(({ name, password }) => `${mechanism}=[name="${name}",password="${password}"]`));
  if (entries.length === 0) return;
  if (users.some(({ password }) => password.includes('"')))
    settings.problems.push('KAFKA_CLIENT_PASSWORDS: a password for SCRAM must not contain a double quote');
  if (settings.get('zookeeper.connect') === undefined)
    settings.setDefault('sluice.initial.scram.credentials', entries.join(';'), 'KAFKA_CLIENT_PASSWORDS');
  else
    settings.ignored.set(
      'KAFKA_CLIENT_USERS',
      'with ZooKeeper, these users are created for PLAIN only; see sluice users',
    );
}
