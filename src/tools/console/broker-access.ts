/**
 * Connects a broker's embedded console to that broker as a regular client, preferring a listener that authenticates
 * users.
 */

import { HANDSHAKE_VERSIONS, requestApiVersions } from '../../client/cluster/api-versions.ts';
import type { ClientDependencies } from '../../client/cluster/dependencies.ts';
import { formatEndpoint } from '../../common/base/endpoint.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import { sluiceQuery } from '../../common/protocol/apis/sluice-query.ts';
import { parseSuperUsers } from '../../common/security/principal.ts';
import { OAUTHBEARER } from '../../common/security/sasl/oauthbearer.ts';
import { isScramMechanism, scramCode } from '../../common/security/sasl/scram-keys.ts';
import type { BrokerServices } from '../../server/broker/services.ts';
import type { BrokerConfig } from '../../server/config/broker-config.ts';
import { acceptsBrowsers } from '../../server/config/http-rules.ts';
import { clientAuthOf, type Endpoint, interBrokerListener, usesSasl, usesTls } from '../../server/config/listeners.ts';
import { type Access, findAccess, type Target } from '../../server/http/login/access.ts';
import { dependsOnHost, type HostAcls } from '../../server/http/login/address-guard.ts';
import { RequestError } from '../../server/http/request-error.ts';
import { scramKey } from '../../server/metadata/security-image.ts';
import type { BrokerStatus } from '../../server/node/http/broker-status.ts';
import { brokerTrust } from './broker-trust.ts';

type Dependencies = Pick<ClientDependencies, 'connect' | 'clock'> & {
  readonly fileSystem: Pick<FileSystem, 'readFile'>;
};

export async function brokerAccess(
  { broker, services, reason }: BrokerStatus,
  dependencies: Dependencies,
): Promise<Access> {
  if (broker === undefined || services === undefined) throw new RequestError(503, 'STARTING', reason);
  const config = services.config();
  const targetOf = (endpoint: Endpoint): Target => {
    const bootstrapServers = formatEndpoint(endpoint);
    if (!usesTls(endpoint.protocol)) return { options: { bootstrapServers } };
    const currentTls = brokerTrust(endpoint.listener, { ...dependencies, config: () => services.config() });
    return { options: { bootstrapServers, tls: currentTls() }, currentTls };
  };
  const hostAcls = hostAclsOf(services);
  const hasOidc = config.get('sluice.console.oidc.issuer.url') !== null;
  const forTokens = hasOidc ? listenerWith('token', broker.advertised, config) : undefined;
  const forPasswords = config.get('sluice.console.password.login.enable')
    ? listenerWith('password', broker.advertised, config)
    : undefined;
  const tokens = forTokens && {
    ...targetOf(forTokens),
    userClaim: config.getForListener(forTokens.listener, 'sasl.oauthbearer.sub.claim.name', OAUTHBEARER),
  };
  if (tokens !== undefined && forPasswords === undefined)
    return { ...tokens, needsLogin: true, mechanisms: [], tokens, hostAcls };
  if (hasOidc && tokens === undefined) {
    throw new RequestError(
      503,
      'NO_LOGIN',
      `No listener of this node accepts ${OAUTHBEARER}.`,
      'Use the console of a broker.',
    );
  }
  const target = targetOf(forPasswords ?? otherListener(broker.advertised, config));
  const access = await findAccess(target.options, dependencies);
  const mechanismsFor = (user: string) => mechanismsOfUser(user, access.mechanisms, services);
  return { ...access, ...target, mechanismsFor, tokens, hostAcls };
}

/** Leaves out the SCRAM mechanisms for which the user has no password, unless none would be left. */
function mechanismsOfUser(name: string, all: readonly string[], { quorum }: BrokerServices): readonly string[] {
  const { scramCredentials } = quorum.image().security;
  const possible = all.filter(
    (each) => !isScramMechanism(each) || scramCredentials.has(scramKey({ name, mechanism: scramCode(each) })),
  );
  return possible.length > 0 ? possible : all.slice(0, 1);
}

function hostAclsOf(services: BrokerServices): HostAcls {
  const superUsers = parseSuperUsers(services.config().get('super.users'));
  return {
    kind: 'broker',
    prove: async (channel, address) => {
      const versions = await requestApiVersions(channel, HANDSHAKE_VERSIONS[0]);
      if (!versions.serves(sluiceQuery)) return false;
      return services.addressTickets.withTicket(address, async (ticket) => {
        const addressTicket = { ...ticket, isFromBroker: false };
        return (
          (await channel.request(sluiceQuery, versions.choose(sluiceQuery), { addressTicket })).ticketAddress ===
          address
        );
      });
    },
    proofHeaders: (address, ended) =>
      new Promise((resolve, reject) => {
        services.addressTickets
          .withTicket(address, ({ issuer, secret }) => {
            resolve({ 'sluice-address-ticket': `${issuer}:${secret.toString('hex')}` });
            return ended;
          })
          .catch(reject);
      }),
    applyTo: (user) => {
      if (services.accessControl.authorizer === undefined) return false;
      if (user !== undefined && superUsers.includes(`User:${user}`)) return false;
      return services.quorum
        .image()
        .security.acls.values()
        .some((acl) => dependsOnHost(acl, user));
    },
  };
}

function listenerWith(
  proof: 'password' | 'token',
  endpoints: readonly Endpoint[],
  config: BrokerConfig,
): Endpoint | undefined {
  const usable = endpoints.filter((endpoint) => acceptsBrowsers(config, endpoint, proof));
  // The inter-broker listener often only has credentials for brokers.
  return usable.find(({ listener }) => listener !== interBrokerListener(config)) ?? usable[0];
}

/** Prefers a SASL listener: an unauthenticated one must not bypass authentication that the console does not support. */
function otherListener(endpoints: readonly Endpoint[], config: BrokerConfig): Endpoint {
  const usable = endpoints.filter((endpoint) => clientAuthOf(config, endpoint) !== 'required');
  const found = usable.find(({ protocol }) => usesSasl(protocol)) ?? usable[0];
  if (found !== undefined) return found;
  throw new RequestError(
    503,
    'CERTIFICATE_REQUIRED',
    'This broker requires mutual TLS, and the console cannot use a client certificate from the browser.',
    'Start sluice console with --command-config, or add a listener with SASL.',
  );
}
