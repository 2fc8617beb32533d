import type { ConnectionOptions } from 'node:tls';
import { anObject, checked } from '../base/arguments.ts';
import type { ClusterOptions, ClusterSettings } from '../base/options.ts';

export interface ClientOptions extends Omit<ClusterOptions, 'bootstrapServers' | 'tls'> {
  /**
   * Bootstrap servers in `host:port` form, as an array or a comma-separated string. The client discovers the rest of
   * the cluster from any one of them.
   */
  readonly brokers: string | readonly string[];
  /**
   * Connect with TLS. Takes the options of `node:tls`, for example `ca`, `cert` and `key`; `{}` for the defaults. Without
   * TLS, the client sends a PLAIN password, bearer token or OAuth client secret only to loopback addresses. `false` lifts that
   * restriction, and is otherwise the same as omitting the option.
   */
  readonly tls?: ConnectionOptions | false;
}

/** An application's client has stricter defaults than the KafkaJS API, the tools and the brokers. Throws INVALID_OPTION. */
export function clusterSettingsOf(options: ClientOptions): ClusterSettings {
  const { brokers, tls, ...rest } = checked('options', options, anObject);
  return {
    ...rest,
    bootstrapServers: brokers,
    tls: tls === false ? undefined : tls,
    keepsFirstCluster: true,
    protectsSecrets: tls !== false,
  };
}
