/** Amazon MSK takes a presigned URL as the token of OAUTHBEARER. Nobody requests that URL. */
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { HttpConnections } from '../http-exchange.ts';
import { AwsSettings, type Environment } from './aws-settings.ts';
import { CredentialCache } from './credential-cache.ts';
import { findCredentials } from './find-credentials.ts';
import { type Credentials, presignUrl } from './sign-request.ts';

const MAX_TOKEN_SECONDS = 900;
const MIN_SESSION_MS = 120_000;
/** It is a part of the principal, which must stay the same when a connection logs in again. */
const SESSION_NAME = 'sluice-mirror';
const MSK_HOST = /^(?:[a-z0-9-]+\.)+kafka(?:-serverless)?\.([a-z]{2}(?:-[a-z]+)+-\d+)\.amazonaws\.com(?:\.cn)?$/;

/** Undefined unless the host is a broker of Amazon MSK. */
export function mskRegionOf(host: string): string | undefined {
  return MSK_HOST.exec(host.toLowerCase())?.[1];
}

export async function mskToken(region: string, credentials: Credentials, nowMs: number): Promise<string> {
  const remainingSeconds = Math.floor(((credentials.expiresMs ?? Infinity) - nowMs) / 1000);
  const url = new URL(`https://kafka.${region}.amazonaws.com/`);
  url.searchParams.set('Action', 'kafka-cluster:Connect');
  url.searchParams.set('X-Amz-Expires', String(Math.max(1, Math.min(MAX_TOKEN_SECONDS, remainingSeconds))));
  const signed = await presignUrl({ service: 'kafka-cluster', region, url }, credentials, nowMs);
  // The signature does not cover it.
  signed.searchParams.set('User-Agent', 'sluice');
  return Buffer.from(signed.href).toString('base64url');
}

/** A session ends with its credentials, and MSK refuses a short one. Logins are too rare to renew them in the background. */
export async function lastingCredentials(cache: CredentialCache, clock: Pick<Clock, 'wallMs'>): Promise<Credentials> {
  const credentials = await cache.get();
  if ((credentials.expiresMs ?? Infinity) - clock.wallMs() >= MIN_SESSION_MS) return credentials;
  cache.forget(credentials);
  return cache.get();
}

/** The credentials of this machine or pod. `signal` returns what ends a search. */
export function ownCredentials(
  region: string,
  env: Environment,
  clock: Clock,
  signal: () => AbortSignal,
): CredentialCache {
  return new CredentialCache(async () => {
    const settings = new AwsSettings(env);
    const connections = new HttpConnections(clock, env, settings.authorities);
    try {
      return await findCredentials({
        settings,
        region,
        connections,
        clock,
        signal: signal(),
        sessionName: SESSION_NAME,
      });
    } catch (cause) {
      const reason = messageOf(cause).replace(' for the bucket', '');
      throw new SluiceError('AUTHENTICATION_FAILED', `this broker cannot log in with IAM: ${reason}`, {
        cause,
        retriable: cause instanceof SluiceError && cause.retriable,
        remedy: cause instanceof SluiceError ? cause.remedy : undefined,
      });
    } finally {
      connections.close();
    }
  }, clock);
}
