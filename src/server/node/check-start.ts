/** Startup checks that need neither locks nor other nodes. Startup and `sluice doctor` run the same ones. */

import { formatEndpoint } from '../../common/base/endpoint.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { ANONYMOUS, formatPrincipal, parseSuperUsers } from '../../common/security/principal.ts';
import { checkAuditFile } from '../broker/audit/audit-output.ts';
import { configuredUsers } from '../broker/authentication/first-users.ts';
import { checkSaslSettings } from '../broker/authentication/sasl-settings.ts';
import { endpointsOf } from '../broker/served-endpoints.ts';
import { type BrokerConfig, IMAGE_DEFAULT } from '../config/broker-config.ts';
import { usesZooKeeper } from '../config/controller-quorum.ts';
import {
  authenticatesAnyClient,
  authenticatesRemoteClients,
  brokerListeners,
  missingClientAuthOptions,
  parseListeners,
  type SecurityProtocol,
  securityProtocols,
  unmappedControllerListeners,
  usesGeneralClientAuth,
} from '../config/listeners.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { directoryConflict } from '../storage/formats.ts';
import { clusterIdOf, decideIdentity } from './identity/identity.ts';
import { MountGuard, type MountGuardDependencies } from './identity/mount-guard.ts';
import { readDirectories } from './identity/node-directories.ts';
import { nodeIdOf, quorumSettings } from './identity/node-settings.ts';

/** Rejects with the SluiceError that startup would fail with. Read-only, so it is safe while the node is running. */
export async function checkDirectories(config: BrokerConfig, dependencies: MountGuardDependencies): Promise<void> {
  new MountGuard(config, dependencies).checkMachine();
  const directories = readDirectories(config, dependencies.fileSystem);
  if (usesZooKeeper(config)) {
    const conflict = directoryConflict(directories, { nodeId: nodeIdOf(config), clusterId: clusterIdOf(directories) });
    if (conflict !== undefined) throw conflict;
    return;
  }
  const identity = decideIdentity((await quorumSettings(config)).node, directories);
  if (identity.kind === 'refuse') throw identity.error;
}

/** The first step of startup. Throws SluiceError INVALID_CONFIG. */
export function checkConfiguration(config: BrokerConfig): void {
  for (const check of configurationChecks(config)) check();
}

/** The parts of `checkConfiguration`, which do not depend on each other. */
export function configurationChecks(config: BrokerConfig): (() => unknown)[] {
  return [
    ...authenticationChecks(config),
    () => checkClientAuthApplies(config),
    () => checkSuperUsersApply(config),
    () => configuredUsers(config),
    () => checkAuditFile(config),
  ];
}

/** An operator who requires client certificates must not end up with passwords alone. */
function checkClientAuthApplies(config: BrokerConfig): void {
  const isRequested =
    config.get('ssl.client.auth') === 'required' && config.given.get('ssl.client.auth')?.origin !== IMAGE_DEFAULT;
  const lines = missingClientAuthOptions(config).map((name) => `${name}=required`);
  if (!isRequested || lines.length === 0 || usesGeneralClientAuth(config)) return;
  throw new SluiceError(
    'INVALID_CONFIG',
    'ssl.client.auth=required applies to no listener, because SASL_SSL listeners use only the listener-prefixed option',
    {
      remedy: `To require certificates, set ${lines.join(' and ')}. To accept clients without one, set ssl.client.auth=none`,
    },
  );
}

const AUTHORIZER_REMEDY =
  'Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer. To give every user full access, set the empty value: authorizer.class.name=';

/** An operator who names super users expects the other users to have fewer permissions, even before the first ACL exists. */
function checkSuperUsersApply(config: BrokerConfig): void {
  if (config.hasExplicitValue('authorizer.class.name') || !authenticatesAnyClient(config)) return;
  if (parseSuperUsers(config.get('super.users')).every((user) => user === formatPrincipal(ANONYMOUS))) return;
  throw new SluiceError(
    'INVALID_CONFIG',
    'super.users is set, but every other user would have full access too, because authorizer.class.name is not set',
    { remedy: AUTHORIZER_REMEDY },
  );
}

/**
 * Without an authorizer, every user has full access whatever the ACLs say. A node with no trace of access control, such as one
 * that opens a copy for inspection, is exempt. Throws SluiceError INVALID_CONFIG.
 */
export function checkAclsAreEnforced(config: BrokerConfig, { security }: MetadataImage): void {
  if (security.acls.size === 0 || config.hasExplicitValue('authorizer.class.name')) return;
  const hasAclOptions = config.get('super.users') !== '' || config.hasExplicitValue('allow.everyone.if.no.acl.found');
  if (!hasAclOptions && !authenticatesRemoteClients(config)) return;
  throw new SluiceError(
    'INVALID_CONFIG',
    'the cluster has ACLs, but this node would ignore them, because authorizer.class.name is not set',
    { remedy: AUTHORIZER_REMEDY },
  );
}

/** Throws SluiceError INVALID_CONFIG. */
export function checkListenerAuthentication(config: BrokerConfig): void {
  for (const check of authenticationChecks(config)) check();
}

function authenticationChecks(config: BrokerConfig): (() => unknown)[] {
  // Outside a quorum of several, only a controller opens its controller listener, and checks it then.
  const named = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'] as const;
  const listeners = named.some((name) => config.get(name).length > 1)
    ? parseListeners(config)
    : brokerListeners(config);
  const ofSasl = endpointsOf(listeners).map((endpoint) => () => checkSaslSettings(config, [endpoint]));
  return [...ofSasl, () => checkControllerIsMapped(config)];
}

/** Anyone who reaches a PLAINTEXT controller listener can change the cluster, so a secured node must choose that explicitly. */
function checkControllerIsMapped(config: BrokerConfig): void {
  const [open] = unmappedControllerListeners(config);
  const protocols = securityProtocols(config);
  if (open === undefined || typeof protocols === 'string' || !isSecured(config, protocols)) return;
  const { listener } = open;
  const map = [...protocols].map((entry) => entry.join(':')).join(',');
  throw new SluiceError(
    'INVALID_CONFIG',
    `security is configured, but anyone could change the cluster through the controller listener ${listener}://${formatEndpoint(open)}, which is PLAINTEXT because listener.security.protocol.map does not name it`,
    {
      remedy: `Secure it: map ${listener} to SASL_SSL, or to SSL with ssl.client.auth=required (docs/guides/security.md#controller-listener-security). All nodes must use the same protocol, so to keep a running cluster working, restrict the port to its nodes and set listener.security.protocol.map=${map}`,
    },
  );
}

/** A dedicated controller has no client listeners to judge by, but its other options show what the cluster uses. */
function isSecured(config: BrokerConfig, protocols: ReadonlyMap<string, SecurityProtocol>): boolean {
  if (config.get('process.roles').includes('broker')) return authenticatesRemoteClients(config);
  return (
    config.get('authorizer.class.name') !== '' ||
    config.given.keys().some((name) => /(sasl\.jaas\.config|^ssl\.keystore\.(location|key))$/.test(name)) ||
    // The default map has entries such as SSL:SSL.
    [...protocols].some(([name, protocol]) => protocol !== 'PLAINTEXT' && name !== protocol)
  );
}
