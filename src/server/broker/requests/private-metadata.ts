/**
 * Hides mirror credentials from clients that share a listener with the controller when no ACLs distinguish them from
 * brokers.
 */
import { usesZooKeeper } from '../../config/controller-quorum.ts';
import { brokerListeners } from '../../config/listeners.ts';
import { PRIVATE_LOG_KEY } from '../../config/mirrors.ts';
import { mirrorsWithSecrets, storedDefaults } from '../../metadata/mirrors.ts';
import { endpointsOf } from '../served-endpoints.ts';
import type { BrokerServices } from '../services.ts';

const REMEDY =
  'Enable ACLs without allow.everyone.if.no.acl.found, or give the controller a listener in controller.listener.names, and name its address in controller.quorum.voters of each node';

const warned = new WeakSet<BrokerServices>();
const warnedOfOpenLog = new WeakSet<BrokerServices>();

export function servesMetadataToClients(services: BrokerServices): boolean {
  return endpointsOf(brokerListeners(services.config())).some(({ listener }) => isOpen(services, listener));
}

/** For a controller that exposes the metadata log to clients: why it cannot stop doing so. */
export function whyMetadataStaysOpen(services: BrokerServices): string | undefined {
  const reason =
    'every client could read the login credentials, because brokers fetch metadata through a client listener';
  if (usesZooKeeper(services.config()))
    return `${reason}. Enable ACLs with authorizer.class.name, and without allow.everyone.if.no.acl.found`;
  return services.quorum.image().brokers.size > 1 ? `${reason}. ${REMEDY}` : undefined;
}

export function rejectsMetadata(services: BrokerServices, listener: string): boolean {
  if (!isOpen(services, listener) || !(isMarked(services) || needsMark(services))) return false;
  if (!warned.has(services)) {
    const message =
      'Brokers cannot join through a client listener, because the metadata log contains mirror credentials';
    services.logger.warn(message, { listener, remedy: REMEDY });
  }
  warned.add(services);
  return true;
}

/**
 * Whether the log contains credentials but no `PRIVATE_LOG_KEY`, and can be hidden from clients. Release 2df36557 does
 * not set the key for a password in a URL, and no release sets it while ACLs protect the log. If other brokers need the
 * log, this only warns.
 */
export function needsMark(services: BrokerServices): boolean {
  if (isMarked(services)) return false;
  const mirrors = mirrorsWithSecrets(services.quorum.image());
  if (mirrors.length === 0 || !servesMetadataToClients(services)) return false;
  const reason = whyMetadataStaysOpen(services);
  if (reason === undefined) return true;
  if (!warnedOfOpenLog.has(services)) {
    const remedy = 'Change the password afterwards.';
    services.logger.warn('Clients can read the credentials of a mirror', { mirrors, reason, remedy });
  }
  warnedOfOpenLog.add(services);
  return false;
}

function isMarked(services: BrokerServices): boolean {
  return storedDefaults(services.quorum.image()).has(PRIVATE_LOG_KEY);
}

function isOpen(services: BrokerServices, listener: string): boolean {
  const { broker, controller } = services.rolesOf(listener);
  const config = services.config();
  return (
    broker && controller && (config.get('authorizer.class.name') === '' || config.get('allow.everyone.if.no.acl.found'))
  );
}
