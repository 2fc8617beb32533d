/** How the console of a broker connects to it: like any client, through a listener where users log in if there is one. */
import { formatEndpoint } from '../base/endpoint.ts';
import type { FileSystem } from '../base/file-system.ts';
import type { ClientDependencies } from '../client/dependencies.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { clientAuthOf, type Endpoint, interBrokerListener, usesSasl, usesTls } from '../config/listeners.ts';
import { type Access, findAccess } from './api/access.ts';
import { RequestError } from './api/request-error.ts';
import type { BrokerStatus } from './broker-status.ts';
import { brokerTrust } from './broker-trust.ts';

export async function brokerAccess(
  { broker, services, reason }: BrokerStatus,
  dependencies: Pick<ClientDependencies, 'connect' | 'clock'> & { readonly fileSystem: Pick<FileSystem, 'readFile'> },
): Promise<Access> {
  if (broker === undefined || services === undefined) throw new RequestError(503, 'STARTING', reason);
  const config = services.config();
  const endpoint = listenerForUsers(broker.advertised, config);
  const bootstrapServers = formatEndpoint(endpoint);
  if (!usesTls(endpoint.protocol)) return findAccess({ bootstrapServers }, dependencies);
  return findAccess(
    { bootstrapServers, tls: brokerTrust(endpoint.listener, { ...dependencies, config: () => services.config() })() },
    dependencies,
  );
}

function listenerForUsers(endpoints: readonly Endpoint[], config: BrokerConfig): Endpoint {
  const usable = endpoints.filter((endpoint) => clientAuthOf(config, endpoint) !== 'required');
  const withLogin = usable.filter(({ protocol }) => usesSasl(protocol));
  const hasPasswords = ({ listener }: Endpoint): boolean =>
    config.getForListener(listener, 'sasl.enabled.mechanisms').some((name) => /^(PLAIN|SCRAM)/i.test(name));
  const withPasswords = withLogin.filter(hasPasswords);
  // The inter-broker listener often knows only the brokers.
  const found =
    withPasswords.find(({ listener }) => listener !== interBrokerListener(config)) ??
    withPasswords[0] ??
    withLogin[0] ??
    usable[0];
  if (found !== undefined) return found;
  throw new RequestError(
    503,
    'CERTIFICATE_REQUIRED',
    'Clients of this broker need a certificate, and a browser cannot use it here.',
    'Start sluice console with --command-config, or add a listener with SASL.',
  );
}
