/** The client side of SASL DIGEST-MD5 (RFC 2831), ZooKeeper's only password-based SASL mechanism. */
import { createHash } from 'node:crypto';

export interface DigestUser {
  readonly username: string;
  readonly password: string;
}

/** ZooKeeper's fixed names for the realm and the service. */
const REALM = 'zk-sasl-md5';
const URI = `zookeeper/${REALM}`;
const NONCE_COUNT = '00000001';

/**
 * Returns the response to a challenge and the proof expected from the server, or undefined if the challenge is invalid.
 */
export function digestResponse(
  challenge: Buffer,
  { username, password }: DigestUser,
  clientNonce: string,
): { readonly response: Buffer; readonly proof: Buffer } | undefined {
  const nonce = /(?:^|,)nonce="([^"]+)"/.exec(challenge.toString())?.[1];
  if (nonce === undefined) return undefined;
  const secret = md5(digestBytes(username), `:${REALM}:`, digestBytes(password));
  const session = md5(secret, `:${nonce}:${clientNonce}`).toString('hex');
  const digest = (method: string): string =>
    md5(`${session}:${nonce}:${NONCE_COUNT}:${clientNonce}:auth:${md5(`${method}:${URI}`).toString('hex')}`).toString(
      'hex',
    );
  const fields = [
    `charset=utf-8,username="${username.replace(/["\\]/g, '\\$&')}",realm="${REALM}",nonce="${nonce}"`,
    `nc=${NONCE_COUNT},cnonce="${clientNonce}",digest-uri="${URI}",response=${digest('AUTHENTICATE')},qop=auth`,
  ];
  return { response: Buffer.from(fields.join(',')), proof: Buffer.from(`rspauth=${digest('')}`) };
}

/** The mechanism encodes a string as ISO 8859-1 whenever it can be represented that way. */
function digestBytes(text: string): Buffer {
  return Buffer.from(text, /[\u0100-\uffff]/.test(text) ? 'utf8' : 'latin1');
}

function md5(...parts: readonly (string | Buffer)[]): Buffer {
  return parts.reduce((hash, part) => hash.update(part), createHash('md5')).digest();
}
