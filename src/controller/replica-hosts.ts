/**
 * Brokers on the same host fail together. With `sluice.one.replica.per.host.enable`, a partition has at most one replica on
 * each host. Brokers are on the same host if their listeners have the same host name.
 */
import type { BrokerId } from '../base/units.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { BrokerImage, MetadataImage } from '../metadata/image.ts';
import type { UsableBroker } from './placement.ts';

/** Describes a broker for placement. `host` is set only with `sluice.one.replica.per.host.enable`. */
export function withHost(broker: BrokerImage, config: BrokerConfig): UsableBroker {
  const { id, rack, fenced } = broker;
  return { id, rack, fenced, host: exclusiveHost(broker, config) };
}

function exclusiveHost({ endpoints }: BrokerImage, config: BrokerConfig): string | undefined {
  return config.get('sluice.one.replica.per.host.enable') ? endpoints[0]?.host : undefined;
}

/** Returns why an assignment is refused: it adds a replica to a host that has another one. */
export function sharedHostIn(
  image: MetadataImage,
  replicas: readonly BrokerId[],
  config: BrokerConfig,
  added: readonly BrokerId[] = replicas,
): string | undefined {
  const hostOf = (id: BrokerId): string | undefined => {
    const broker = image.brokers.get(id);
    return broker === undefined ? undefined : exclusiveHost(broker, config);
  };
  for (const id of added) {
    const host = hostOf(id);
    const other = replicas.find((each) => each !== id && host !== undefined && hostOf(each) === host);
    if (other !== undefined) {
      return `brokers ${other} and ${id}, which are both on ${host} (sluice.one.replica.per.host.enable=true)`;
    }
  }
  return undefined;
}
