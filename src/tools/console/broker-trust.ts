/** Which certificates the console of a broker accepts from the brokers. It never uses the broker's key, which would make its user a broker. */
import { X509Certificate } from 'node:crypto';
import { type ConnectionOptions, checkServerIdentity, createSecureContext, rootCertificates } from 'node:tls';
import type { Clock } from '../../common/base/clock.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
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
const MAX_OWN_CHAINS = 2;

/** Returns a function for the options of the next connection to `listener`. It follows changes of the stores. */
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
    if (chain !== undefined && chain !== chains[0]) chains = [chain, ...chains].slice(0, MAX_OWN_CHAINS);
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
      // The listener reports a store that it cannot read, and keeps its certificate too.
    }
    return current.options;
  };
}

/** The broker's own certificate is always accepted, under any name. A trust store may have only the authority of the clients. */
function trustOptions(settings: TlsSettings, ownChains: readonly (readonly string[])[]): ConnectionOptions {
  const { ca: trusted, ...options } = secureContextOptions(settings);
  const own = ownChains.flatMap((chain) => chain.slice(0, 1));
  const ca = trusted === undefined ? [...ownChains.flat(), ...rootCertificates] : [...own, trusted].flat();
  const context = { ...options, ca, allowPartialTrustChain: true };
  const fingerprints = own.map((text) => new X509Certificate(text).fingerprint256);
  const checksName = settings.get('ssl.endpoint.identification.algorithm') !== '';
  return {
    secureContext: createSecureContext(context),
    checkServerIdentity: (host, peer) =>
      checksName && !fingerprints.includes(peer.fingerprint256) ? checkServerIdentity(host, peer) : undefined,
  };
}
