/**
 * Decides which broker certificates the embedded console trusts. The console never uses the broker's private key,
 * because that would authenticate its users as the broker.
 */
import { X509Certificate } from 'node:crypto';
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls';
import type { Clock } from '../../common/base/clock.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import { publicAuthorities } from '../../common/security/tls/public-authorities.ts';
import { splitCertificates } from '../../common/security/tls/stores.ts';
import { keyMaterial, secureContextOptions, type TlsSettings } from '../../common/security/tls/tls-options.ts';
import type { BrokerConfig } from '../../server/config/broker-config.ts';

export interface BrokerTrustDependencies {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly fileSystem: Pick<FileSystem, 'readFile'>;
  readonly config: () => BrokerConfig;
}

const REREAD_MS = 10_000;
/** The listener serves the previous certificate for up to a minute after its file has changed. */
const MAX_LOCAL_CHAINS = 2;

/**
 * Returns a function that provides the TLS options for each connection to `listener`. It picks up keystore and
 * truststore changes.
 */
export function brokerTrust(listener: string, dependencies: BrokerTrustDependencies): () => ConnectionOptions {
  const { clock, fileSystem, config } = dependencies;
  const settings: TlsSettings = {
    get: (name) => {
      const value = config().getForListener(listener, name);
      return typeof value === 'string' ? value : value?.join(',');
    },
    readFile: (path) => fileSystem.readFile(path),
  };
  let chains: readonly string[] = [];
  const read = () => {
    const chain = keyMaterial(settings)?.cert;
    if (chain !== undefined && chain !== chains[0]) chains = [chain, ...chains].slice(0, MAX_LOCAL_CHAINS);
    return { options: trustOptions(settings, chains.map(splitCertificates)), config: config() };
  };
  let current = read();
  let readMs = clock.monotonicMs();
  return () => {
    if (current.config === config() && clock.monotonicMs() - readMs < REREAD_MS) return current.options;
    readMs = clock.monotonicMs();
    try {
      current = read();
    } catch {
      // Keep the previous options. The listener reports the unreadable store and also keeps its previous certificate.
    }
    return current.options;
  };
}

/**
 * Always trusts the broker's own certificate, under any host name, because the truststore may only contain the clients'
 * CA.
 */
function trustOptions(settings: TlsSettings, localChains: readonly (readonly string[])[]): ConnectionOptions {
  const { ca: trusted, ...options } = secureContextOptions(settings);
  const own = localChains.flatMap((chain) => chain.slice(0, 1));
  const ca = trusted === undefined ? [...localChains.flat(), ...publicAuthorities()] : [...own, trusted].flat();
  const context = { ...options, ca, allowPartialTrustChain: true };
  const fingerprints = own.map((text) => new X509Certificate(text).fingerprint256);
  const checksName = settings.get('ssl.endpoint.identification.algorithm') !== '';
  return {
    secureContext: createSecureContext(context),
    checkServerIdentity: (host, peer) =>
      checksName && !fingerprints.includes(peer.fingerprint256) ? checkServerIdentity(host, peer) : undefined,
  };
}
