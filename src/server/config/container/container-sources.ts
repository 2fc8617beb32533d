/**
 * Translates a container's environment variables and mounted files into options, following the launch scripts of the
 * Apache and Confluent Kafka images. `bitnami.ts` adds the rules of Bitnami's image.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { optionForVariable, spelledName } from '../environment.ts';
import { listenersAt } from '../listeners.ts';
import type { BrokerConfigSources } from '../load-broker-config.ts';
import { parseProperties } from '../properties-file.ts';
import { applyBitnami, applyBitnamiTls, bitnamiOptionName, ignoreBitnamiTls, takeBitnamiVariables } from './bitnami.ts';
import { applyDataDirectory } from './data-directory.ts';
import { dropFulfilledOptions, dropListedVariables, reasonToIgnore } from './ignored-options.ts';
import { takeInitialTopics } from './initial-topics.ts';
import { type ContainerFiles, ContainerSettings } from './settings.ts';

/** Where the images look for a configuration file. */
export const MOUNTED_FILES: readonly string[] = [
  '/mnt/shared/config/server.properties',
  '/bitnami/kafka/config/server.properties',
  '/opt/bitnami/kafka/config/server.properties',
];
const SECRETS = '/etc/kafka/secrets';
/** The launch scripts test these with `-z`, so an empty value counts as unset. */
const UNSET_IF_EMPTY: readonly string[] = ['listeners', 'advertised.listeners', 'log.dirs', 'process.roles'];
/** Kubernetes sets these for a service whose name begins with `kafka`. */
const SERVICE_LINK = /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)/;
const COMMANDS = /^(KAFKA_\w+|BROKER_ID|HOSTNAME|PORT|RACK)_COMMAND$/;

/** Throws SluiceError INVALID_CONFIG, with one line per problem. */
export function containerSources(sources: BrokerConfigSources, files: ContainerFiles): BrokerConfigSources {
  const { file, environment = {}, overrides = {} } = sources;
  const settings = new ContainerSettings({ text: file?.text ?? '', environment, overrides }, files);
  takeInitialTopics(settings);
  const stores = takeStoreVariables(settings);
  const bitnami = takeBitnamiVariables(settings);
  const clusterId = settings.take('CLUSTER_ID') ?? settings.take('KAFKA_CLUSTER_ID') ?? bitnami?.clusterId;
  takeOptions(settings);
  applyListeners(settings);
  applyStores(settings, stores);
  // Compose files for the other images often contain a stray Bitnami variable, which must not affect their TLS setup.
  if (bitnami !== undefined) {
    if (!settings.hasTls()) ignoreBitnamiTls(settings, bitnami, 'no listener has TLS');
    else if (stores.length === 0) applyBitnamiTls(settings, bitnami);
    else ignoreBitnamiTls(settings, bitnami, `with ${stores[0]!.variable}, only the options ssl.* apply`);
  }
  const javaOptions = bitnami === undefined ? environment['KAFKA_OPTS'] : applyBitnami(settings, bitnami);
  dropFulfilledOptions(settings);
  dropListedVariables(settings);
  // With ZooKeeper, the id is stored there.
  if (settings.get('zookeeper.connect') === undefined)
    settings.setDefault('sluice.cluster.id', clusterId, 'CLUSTER_ID');
  applyDataDirectory(settings);
  if (settings.get('sluice.console.remote.enable')?.toLowerCase() === 'true')
    settings.setDefault('sluice.http.listener', '[::]:8092');
  if (settings.problems.length > 0) {
    throw new SluiceError('INVALID_CONFIG', settings.problems.join('\n'), {
      remedy: 'Correct the variables named above (docs/guides/containers.md).',
    });
  }
  return {
    ...sources,
    environment: { ...environment, KAFKA_OPTS: javaOptions },
    container: { values: settings.values, ignored: settings.ignored, reasonToIgnore },
  };
}

/** Consumes all remaining variables. As in Bitnami's image, `KAFKA_CFG_X` overrides `KAFKA_X`. */
function takeOptions(settings: ContainerSettings): void {
  const variables = [...settings.variables].sort(
    ([left], [right]) => Number(left.startsWith('KAFKA_CFG_')) - Number(right.startsWith('KAFKA_CFG_')),
  );
  for (const [variable, value] of variables) {
    if (COMMANDS.test(variable)) {
      if (value !== '') settings.problems.push(`${variable}: the image does not run commands; set the value directly`);
      continue;
    }
    const name = optionName(variable);
    if (name === undefined || SERVICE_LINK.test(variable) || value.startsWith('tcp://')) continue;
    if (value !== '' || !UNSET_IF_EMPTY.includes(name)) settings.set(name, propertyValue(value), variable);
  }
}

function optionName(variable: string): string | undefined {
  if (variable.startsWith('KAFKA_CFG_')) return bitnamiOptionName(variable);
  if (variable.startsWith('CONFLUENT_')) return spelledName(`KAFKA_${variable}`);
  if (!variable.startsWith('KAFKA_') || variable === 'KAFKA_OPTS') return undefined;
  return optionForVariable(variable) ?? spelledName(variable);
}

/**
 * The launch scripts write values to a properties file, so a backslash escapes a character or continues a line. A
 * multi-line value without backslashes would be truncated there, but is kept whole here.
 */
function propertyValue(value: string): string {
  const [property, ...more] = parseProperties(`name=${value}`);
  return property === undefined || property.malformed !== undefined || more.length > 0 ? value : property.value;
}

function applyListeners(settings: ContainerSettings): void {
  if (settings.get('listeners') !== undefined || settings.get('process.roles') === 'controller') return;
  const advertised = settings.get('advertised.listeners');
  if (advertised !== undefined) {
    settings.set('listeners', listenersAt(advertised, '0.0.0.0'), 'from advertised.listeners');
    return;
  }
  // Options from before Kafka 3.0, which many compose files still use.
  const [host, advertisedPort, port = '9092'] = ['advertised.host.name', 'advertised.port', 'port'].map((name) => {
    const value = settings.get(name);
    settings.values.delete(name);
    return value;
  });
  settings.setDefault('listeners', `PLAINTEXT://0.0.0.0:${port}`);
  // Other nodes need the container's host name, which is the default for advertised.listeners.
  const peers = ['zookeeper.connect', 'controller.quorum.voters', 'controller.quorum.bootstrap.servers'];
  // A proxy may terminate TLS with a certificate that is valid only for `localhost`.
  const defaultHost = peers.some((name) => settings.get(name) !== undefined) ? '' : 'localhost';
  settings.setDefault('advertised.listeners', `PLAINTEXT://${host ?? defaultHost}:${advertisedPort ?? port}`);
}

/** Variables that name a file in /etc/kafka/secrets: either the value of an option, or a file that contains the value. */
const STORE_VARIABLES = [
  { variable: 'KAFKA_SSL_KEYSTORE_FILENAME', option: 'ssl.keystore.location', isContent: false },
  { variable: 'KAFKA_SSL_KEYSTORE_CREDENTIALS', option: 'ssl.keystore.password', isContent: true },
  { variable: 'KAFKA_SSL_KEY_CREDENTIALS', option: 'ssl.key.password', isContent: true },
  { variable: 'KAFKA_SSL_TRUSTSTORE_FILENAME', option: 'ssl.truststore.location', isContent: false },
  { variable: 'KAFKA_SSL_TRUSTSTORE_CREDENTIALS', option: 'ssl.truststore.password', isContent: true },
] as const;

type StoreVariable = (typeof STORE_VARIABLES)[number] & { readonly file: string };

function takeStoreVariables(settings: ContainerSettings): StoreVariable[] {
  return STORE_VARIABLES.flatMap((each) => {
    const file = settings.take(each.variable);
    return file === undefined ? [] : [{ ...each, file }];
  });
}

function applyStores(settings: ContainerSettings, stores: readonly StoreVariable[]): void {
  const hasTls = settings.hasTls();
  for (const { variable, option, isContent, file } of stores) {
    const path = settings.path(`${SECRETS}/${file}`);
    if (hasTls) settings.set(option, isContent ? settings.read(path, variable) : path, variable);
    else settings.ignored.set(variable, 'no listener has TLS');
  }
  // Without a truststore, a certificate from any public CA would be accepted.
  const asksForCertificates = /^(required|requested)$/i.test(settings.get('ssl.client.auth') ?? '');
  const trust = settings.get('ssl.truststore.location') ?? settings.get('ssl.truststore.certificates');
  if (hasTls && stores.length > 0 && asksForCertificates && trust === undefined)
    settings.problems.push('KAFKA_SSL_TRUSTSTORE_FILENAME: is missing, and ssl.client.auth needs it');
}
