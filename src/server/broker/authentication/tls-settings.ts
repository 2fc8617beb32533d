/** The TLS settings of a listener, and of connections to other brokers and to ZooKeeper. */

import { type ConnectionOptions, createSecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import {
  clientTlsOptions,
  keyMaterial,
  secureContextOptions,
  type TlsSetting,
  type TlsSettings,
} from '../../../common/security/tls/tls-options.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { clientAuthOf, type Endpoint } from '../../config/listeners.ts';

export type TlsEndpoint = Pick<Endpoint, 'listener' | 'protocol'>;
type Files = Pick<FileSystem, 'readFile'>;

/** Reads the files. Throws SluiceError KEY_STORE_UNREADABLE or INVALID_CONFIG. */
export function listenerTls(config: BrokerConfig, endpoint: TlsEndpoint, files: Files): TlsOptions {
  const { listener } = endpoint;
  const settings = listenerSettings(config, listener, files);
  const key = keyMaterial(settings);
  if (key === undefined) {
    throw new SluiceError('INVALID_CONFIG', `listener ${listener} uses TLS, but has no certificate`, {
      remedy: 'Set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain.',
    });
  }
  const clientAuth = clientAuthOf(config, endpoint);
  const context = secureContextOptions(settings);
  if (clientAuth !== 'none' && context.ca === undefined) {
    const message = `listener ${listener} asks for client certificates, but has no truststore, so it would accept a certificate from any public CA`;
    const remedy =
      'Set ssl.truststore.location or ssl.truststore.certificates to the CA that signs the client certificates.';
    throw new SluiceError('INVALID_CONFIG', message, { remedy });
  }
  return checked(`listener ${listener}`, {
    ...context,
    ...key,
    honorCipherOrder: true,
    requestCert: clientAuth !== 'none',
    rejectUnauthorized: clientAuth === 'required',
  });
}

/** TLS options, with the contents of the files that they were built from. */
interface ParsedTls {
  readonly options: ConnectionOptions;
  readonly contents: ReadonlyMap<string, Buffer>;
}

/**
 * Cached by listener. Parsing a key takes milliseconds, and a node reconnects to a stopped peer many times per second.
 */
const parsedTls = new WeakMap<BrokerConfig, Map<string, ParsedTls>>();

/** For connections of this broker to `listener` on another broker. A renewed file applies to the next call. */
export function interBrokerTls(config: BrokerConfig, listener: string, files: Files): ConnectionOptions {
  const byListener = parsedTls.getOrInsertComputed(config, () => new Map());
  const parsed = byListener.get(listener);
  if (parsed !== undefined && isUnchanged(parsed, files)) return parsed.options;
  const contents = new Map<string, Buffer>();
  const readFile = (path: string): Buffer => contents.getOrInsertComputed(path, () => files.readFile(path));
  const options = checked(`listener ${listener}`, clientTlsOptions(listenerSettings(config, listener, { readFile })));
  byListener.set(listener, { options, contents });
  return options;
}

function isUnchanged({ contents }: ParsedTls, files: Files): boolean {
  try {
    return [...contents].every(([path, content]) => files.readFile(path).equals(content));
  } catch {
    // Parsing the settings again will report the error.
    return false;
  }
}

function listenerSettings(config: BrokerConfig, listener: string, files: Files): TlsSettings {
  return {
    get: (name) => textOf(config.getForListener(listener, name)),
    readFile: (path) => files.readFile(path),
  };
}

function textOf(value: string | readonly string[] | null): string | undefined {
  return typeof value === 'string' ? value : value?.join(',');
}

/** For connections to ZooKeeper. Undefined without TLS. Throws like `listenerTls`. */
export function zooKeeperTls(config: BrokerConfig, files: Files): ConnectionOptions | undefined {
  if (!config.get('zookeeper.ssl.client.enable')) return undefined;
  const values: { readonly [Name in TlsSetting]?: string | readonly string[] | null } = {
    'ssl.cipher.suites': config.get('zookeeper.ssl.cipher.suites'),
    'ssl.enabled.protocols': config.get('zookeeper.ssl.enabled.protocols'),
    'ssl.endpoint.identification.algorithm': config.get('zookeeper.ssl.endpoint.identification.algorithm'),
    'ssl.keystore.location': config.get('zookeeper.ssl.keystore.location'),
    'ssl.keystore.password': config.get('zookeeper.ssl.keystore.password'),
    'ssl.truststore.location': config.get('zookeeper.ssl.truststore.location'),
    'ssl.truststore.password': config.get('zookeeper.ssl.truststore.password'),
  };
  const settings = {
    get: (name: TlsSetting) => textOf(values[name] ?? null),
    readFile: (path: string) => files.readFile(path),
  };
  return checked('ZooKeeper connections', clientTlsOptions(settings));
}

/** Validates the options now, so that an error such as a wrong password shows before the first connection. */
function checked<T extends SecureContextOptions>(what: string, options: T): T {
  try {
    createSecureContext(options);
    return options;
  } catch (error) {
    throw new SluiceError('INVALID_CONFIG', `the TLS settings of ${what} do not work: ${messageOf(error)}`, {
      cause: error,
      remedy: 'Check the key store, its password (ssl.keystore.password, ssl.key.password) and ssl.cipher.suites.',
    });
  }
}
