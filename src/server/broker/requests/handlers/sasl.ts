/** SaslHandshake (17), versions 0-1, and SaslAuthenticate (36), versions 0-2. */
import { saslAuthenticate } from '../../../../common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../../common/protocol/apis/sasl-handshake.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

/** These requests skip the serving gate, because brokers authenticate to each other before they serve clients. */
const TRAITS = { beforeAuthentication: true, skipsServingGate: true } as const;

export const handleSaslHandshake = ({ saslAuthenticator }: BrokerServices) =>
  handler(
    saslHandshake,
    'none',
    ({ mechanism }, { connection, header }) => saslAuthenticator.handshake(connection, mechanism, header.apiVersion),
    TRAITS,
  );

export const handleSaslAuthenticate = ({ saslAuthenticator }: BrokerServices) =>
  handler(
    saslAuthenticate,
    'none',
    ({ authBytes }, { connection }) => saslAuthenticator.authenticate(connection, authBytes),
    TRAITS,
  );
