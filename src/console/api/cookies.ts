/** The cookies of a console. Scripts cannot read them. */
import type { IncomingMessage, ServerResponse } from 'node:http';

/** `login` lasts while the user is at the identity provider. */
type Purpose = 'session' | 'login';

/** The browser returns from the provider by a link of another site, with which it sends no strict cookie. */
const SAME_SITE: Readonly<Record<Purpose, string>> = { session: 'Strict', login: 'Lax' };

export class Cookies {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #scope: { readonly basePath: string; readonly isSecure: boolean };

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    scope: { readonly basePath: string; readonly isSecure: boolean },
  ) {
    this.#request = request;
    this.#response = response;
    this.#scope = scope;
  }

  /** Of several cookies with one name, browsers send that with the longest path first. */
  get(purpose: Purpose): string | undefined {
    const prefix = `${this.#nameOf(purpose)}=`;
    const pairs = (this.#request.headers.cookie ?? '').split(';').map((pair) => pair.trim());
    return pairs.find((pair) => pair.startsWith(prefix))?.slice(prefix.length) || undefined;
  }

  set(purpose: Purpose, value: string): void {
    const { basePath, isSecure } = this.#scope;
    const attributes = `Path=${basePath || '/'}; HttpOnly; SameSite=${SAME_SITE[purpose]}${isSecure ? '; Secure' : ''}`;
    this.#response.appendHeader('set-cookie', `${this.#nameOf(purpose)}=${value}; ${attributes}`);
  }

  remove(purpose: Purpose): void {
    this.set(purpose, '; Max-Age=0');
  }

  /** Browsers send a cookie to all ports of a host, and each broker on this machine has its own console. */
  #nameOf(purpose: Purpose): string {
    return `sluice-${purpose}-${/:(\d+)$/.exec(this.#request.headers.host ?? '')?.[1] ?? 'default'}`;
  }
}
