/** Finds out how the console gets access to a cluster: with one connection for everybody, or with a login for each user. */
import { SluiceError } from '../../base/errors.ts';
import { BrokerConnection } from '../../client/broker-connection.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import { type ClusterOptions, resolveClusterOptions } from '../../client/options.ts';
import { saslHandshake } from '../../protocol/apis/sasl-handshake.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';

export interface Access {
  readonly options: ClusterOptions;
  /** Whether each user logs in. Otherwise everybody who can open the console has the rights of `options`. */
  readonly needsLogin: boolean;
  /** Mechanisms with a password, the best one first. */
  readonly mechanisms: readonly string[];
}

/** In order of preference. PLAIN is last because it sends the password itself. */
const PASSWORD_MECHANISMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256', 'PLAIN'];

/** Asks the first broker that responds whether it needs a login. Rejects if none responds. */
export async function findAccess(
  options: ClusterOptions,
  dependencies: Pick<ClientDependencies, 'connect'>,
): Promise<Access> {
  if (options.sasl !== undefined) return { options, needsLogin: false, mechanisms: [] };
  const { bootstrap, connection: connectionOptions } = resolveClusterOptions(options);
  let failure: unknown;
  for (const endpoint of bootstrap) {
    try {
      const connection = await BrokerConnection.open(endpoint, connectionOptions, dependencies);
      try {
        // No mechanism has an empty name, so a listener with SASL responds with the names of its mechanisms.
        const { errorCode, mechanisms } = await connection.request(saslHandshake, { mechanism: '' });
        if (errorCode !== ErrorCode.UNSUPPORTED_SASL_MECHANISM) return { options, needsLogin: false, mechanisms: [] };
        return { options, needsLogin: true, mechanisms: passwordMechanisms(mechanisms) };
      } finally {
        void connection.close(0);
      }
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

function passwordMechanisms(enabled: readonly string[]): readonly string[] {
  const usable = PASSWORD_MECHANISMS.filter((each) => enabled.includes(each));
  if (usable.length > 0) return usable;
  throw new SluiceError('INVALID_CONFIG', `the brokers accept no password, only ${enabled.join(', ')}`, {
    remedy: 'Start sluice console with --command-config, or enable SCRAM-SHA-256 on a listener.',
  });
}
