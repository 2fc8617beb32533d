/** Startup checks that need neither locks nor other nodes. Startup and `sluice doctor` run the same ones. */

import { formatEndpoint } from '../../common/base/endpoint.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { checkAuditFile } from '../broker/audit/audit-output.ts';
import { configuredUsers } from '../broker/authentication/first-users.ts';
import { checkSaslSettings } from '../broker/authentication/sasl-settings.ts';
import { endpointsOf } from '../broker/served-endpoints.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { usesZooKeeper } from '../config/controller-quorum.ts';
import {
  authenticatesAllClients,
  brokerListeners,
  controllerListeners,
  securityProtocols,
  unmappedControllerListeners,
} from '../config/listeners.ts';
import { directoryConflict } from '../storage/formats.ts';
import { clusterIdOf, decideIdentity } from './identity/identity.ts';
import { MountGuard, type MountGuardDependencies } from './identity/mount-guard.ts';
import { readDirectories } from './identity/node-directories.ts';
import { nodeIdOf, quorumSettings } from './identity/node-settings.ts';

/** Rejects with the SluiceError that startup would fail with. Read-only, so it is safe while the node is running. */
export async function checkStart(config: BrokerConfig, dependencies: MountGuardDependencies): Promise<void> {
  checkConfiguration(config);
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
  checkListenerAuthentication(config);
  configuredUsers(config);
  checkAuditFile(config);
}

/** Throws SluiceError INVALID_CONFIG. */
export function checkListenerAuthentication(config: BrokerConfig): void {
  checkSaslSettings(config, endpointsOf(brokerListeners(config)));
  checkControllerIsMapped(config);
  // A single node works even if nobody can authenticate on its controller listener.
  const named = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'] as const;
  if (named.some((name) => config.get(name).length > 1))
    checkSaslSettings(config, endpointsOf(controllerListeners(config)));
}

/** Anyone who reaches a PLAINTEXT controller listener can change the cluster, so a secured node must choose that explicitly. */
function checkControllerIsMapped(config: BrokerConfig): void {
  const [open] = unmappedControllerListeners(config);
  const protocols = securityProtocols(config);
  if (open === undefined || typeof protocols === 'string' || !authenticatesAllClients(config)) return;
  const { listener } = open;
  const map = [...protocols].map((entry) => entry.join(':')).join(',');
  throw new SluiceError(
    'INVALID_CONFIG',
    `clients must authenticate, but anyone could change the cluster through the controller listener ${listener}://${formatEndpoint(open)}, which is PLAINTEXT because listener.security.protocol.map does not name it`,
    {
      remedy: `Secure it: map ${listener} to SASL_SSL, or to SSL with ssl.client.auth=required (docs/guides/security.md#controller-listener-security). All nodes must use the same protocol, so to keep a running cluster working, restrict the port to its nodes and set listener.security.protocol.map=${map}`,
    },
  );
}
