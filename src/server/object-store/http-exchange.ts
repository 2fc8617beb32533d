/**
 * An object store's HTTP client, which enforces limits and translates failures into errors that an operator can act on.
 */

import type { SluiceError } from '../../common/base/errors.ts';
import {
  HttpClient,
  HttpFailure,
  type HttpRequest,
  type HttpResponse,
} from '../../common/base/http-client/http-client.ts';
import { parseUrl } from '../../common/base/text/url-credentials.ts';
import { systemResolver } from '../../common/network/host-resolver.ts';
import { storeMisconfigured, storeUnavailable } from './object-store.ts';

export type StoreRequest = Omit<HttpRequest, 'maxTextBytes' | 'tls'> & { readonly body?: Uint8Array | undefined };

/** Enough for a page of 1,000 keys of 1,024 bytes each, even if they are escaped. */
const MAX_TEXT_BYTES = 8 * 1024 * 1024;
const ADDRESS_REMEDY = 'Check the endpoint address, and that this machine can reach it.';

export class HttpConnections extends HttpClient {
  exchange(request: StoreRequest): Promise<HttpResponse> {
    // Matches the AWS tools. A TLS tunnel exposes neither records nor credentials to the proxy.
    const usesProxyByDefault = request.url.protocol === 'https:';
    const lookup = systemResolver.lookupFor(request.url);
    return this.send({ ...request, lookup, usesProxyByDefault, maxTextBytes: MAX_TEXT_BYTES }).catch(
      (error: unknown) => {
        throw error instanceof HttpFailure ? storeErrorOf(request.url, error) : error;
      },
    );
  }
}

function storeErrorOf(url: URL, { kind, message: reason, code = '', cause, isProxied }: HttpFailure): SluiceError {
  if (kind === 'stalled') return storeUnavailable(reason, { remedy: ADDRESS_REMEDY });
  if (kind !== 'connection') return storeUnavailable(reason, { cause });
  const message = `the connection to ${url.origin} failed: ${reason}`;
  if (/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/.test(code))
    return storeMisconfigured(message, "Renew the object store's certificate, or fix this machine's clock.", cause);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return storeMisconfigured(message, "Use a host name from the object store's certificate in the endpoint.", cause);
  if (/CERT|SELF_SIGNED|UNABLE_TO_VERIFY/.test(code)) {
    const remedy = "Set AWS_CA_BUNDLE to the certificate file of the CA that signed the object store's certificate.";
    return storeMisconfigured(message, remedy, cause);
  }
  if (/wrong.version.number|packet.length.too.long/i.test(message)) {
    return storeMisconfigured(`${url.origin} does not speak TLS`, 'Check the port, or use an http:// address.', cause);
  }
  const bypass = isProxied ? ` To bypass the proxy, add ${url.hostname} to NO_PROXY.` : '';
  return storeUnavailable(message, { cause, remedy: ADDRESS_REMEDY + bypass });
}

/** `source` is the name of the option or variable, used in the error message. */
export function parseHttpUrl(text: string, source: string): URL {
  const url = /^https?:\/\//i.test(text) ? parseUrl(text) : undefined;
  if (url !== undefined && url.username === '' && url.password === '') return url;
  throw storeMisconfigured(
    `${source} is not a valid address`,
    'Use the form https://host:port or http://host:port, without credentials.',
  );
}
