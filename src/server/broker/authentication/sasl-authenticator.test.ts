import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { tokenHmac } from '../../../common/security/delegation-token.ts';
import { ScramClient } from '../../../common/security/sasl/scram-client.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import type { Connection } from '../../connections/connection.ts';
import { SessionSlots } from '../../connections/session-slots.ts';
import { emptyImage } from '../../metadata/image.ts';
import type { DelegationToken } from '../../metadata/security-image.ts';
import { disk } from '../../system/files/disk.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { SaslAuthenticator } from './sasl-authenticator.ts';

const mechanism = 'SCRAM-SHA-256';
const LISTENER = 'SASL_PLAINTEXT';
const TOKEN_ID = 'token';
const SECRET = 'secret';
const TOKEN_EXPIRY_MS = 60_000;

/** A broker whose metadata has one delegation token. */
function withToken({ isComplete }: { readonly isComplete: boolean }) {
  const time = { wallMs: 0 };
  const clock = { ...systemClock, wallMs: () => time.wallMs };
  const random = seededRandom(1);
  const config = loadBrokerConfig({
    overrides: {
      listeners: `${LISTENER}://127.0.0.1:0`,
      'sasl.enabled.mechanisms': mechanism,
      'delegation.token.secret.key': SECRET,
      'connection.failed.authentication.delay.ms': '0',
    },
  });
  const token = { owner: 'User:alice', expirationTimestamp: TOKEN_EXPIRY_MS } as DelegationToken;
  const metadata = { isComplete, delegationTokens: new Map([[TOKEN_ID, token]]) };
  const empty = emptyImage('cluster');
  const authenticator = new SaslAuthenticator(
    { config: () => config, protocols: new Map([[LISTENER, LISTENER]]) },
    {
      clock,
      random,
      logger: silentLogger,
      auditLog: { recordAuthenticationFailure: () => undefined } as unknown as AuditLog,
      fileSystem: disk,
      image: () => ({ ...empty, security: { ...empty.security, delegationTokens: metadata.delegationTokens } }),
      isComplete: () => metadata.isComplete,
    },
  );
  const logIn = async () => {
    const parts = { state: new SessionSlots(), listenerName: LISTENER, remoteAddress: '127.0.0.1' };
    const connection = { ...parts, close: () => undefined, onClose: () => undefined } as unknown as Connection;
    const password = tokenHmac(SECRET, TOKEN_ID).toString('base64');
    const client = new ScramClient({ mechanism, username: TOKEN_ID, password, isToken: true }, { random });
    authenticator.handshake(connection, mechanism, 1);
    const first = await authenticator.authenticate(connection, (await client.next(Buffer.alloc(0)))!);
    const last = await authenticator.authenticate(connection, (await client.next(first.authBytes as Buffer))!);
    return { ...last, hasExpired: () => authenticator.hasExpired(connection) };
  };
  return { time, metadata, logIn };
}

test('an expired delegation token is rejected even if it is still in the metadata', async () => {
  const { time, logIn } = withToken({ isComplete: true });
  assert.equal((await logIn()).errorCode, ErrorCode.NONE);
  time.wallMs = TOKEN_EXPIRY_MS;
  assert.match(String((await logIn()).errorMessage), /the delegation token has expired/);
});

test('a session authenticated before the metadata was complete expires if its credential was deleted', async () => {
  const { metadata, logIn } = withToken({ isComplete: false });
  const login = await logIn();
  assert.equal(login.errorCode, ErrorCode.NONE);
  metadata.delegationTokens.clear();
  assert.equal(login.hasExpired(), false);
  metadata.isComplete = true;
  assert.equal(login.hasExpired(), true);
});
