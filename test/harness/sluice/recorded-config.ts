/** A broker configuration that reports each option that the broker reads. */
import type { BrokerConfig } from '../../../src/server/config/broker-config.ts';
import type { BrokerOptionName } from '../../../src/server/config/broker-options.ts';
import type { OptionValue } from '../../../src/server/config/option.ts';

export type OptionReadListener = (name: BrokerOptionName, value: OptionValue) => void;

/**
 * Wraps the static configuration and each dynamic configuration derived from it. The broker derives further ones from those
 * only to validate a requested change, so reading them does not count as using an option.
 */
export function recordReads(config: BrokerConfig, onRead: OptionReadListener, isStatic = true): BrokerConfig {
  const reported = <Value extends OptionValue>(name: BrokerOptionName, value: Value): Value => {
    onRead(name, value);
    return value;
  };
  return {
    ...config,
    get: (name) => reported(name, config.get(name)),
    getForListener: (listener, name, mechanism) => reported(name, config.getForListener(listener, name, mechanism)),
    withDynamic: (dynamic) => {
      const next = config.withDynamic(dynamic);
      return isStatic ? recordReads(next, onRead, false) : next;
    },
  };
}
