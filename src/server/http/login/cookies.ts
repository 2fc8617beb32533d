/** The cookies of a console. Scripts cannot read them. */
import type { Exchange } from '../listener.ts';

/** `login` lasts while the user is at the identity provider. */
type Purpose = 'session' | 'login';

/** The browser returns from the provider by a link of another site, with which it sends no strict cookie. */
const SAME_SITE: Readonly<Record<Purpose, string>> = { session: 'Strict', login: 'Lax' };

export class Cookies {
  readonly #exchange: Exchange;
  readonly #basePath: string;

  constructor(exchange: Exchange, basePath: string) {
    this.#exchange = exchange;
    this.#basePath = basePath;
  }

  /** Of several cookies with one name, browsers send that with the longest path first. */
  get(purpose: Purpose): string | undefined {
    const prefix = `${this.#nameOf(purpose)}=`;
    const pairs = (this.#exchange.request.headers.cookie ?? '').split(';').map((pair) => pair.trim());
    return pairs.find((pair) => pair.startsWith(prefix))?.slice(prefix.length) || undefined;
  }

  set(purpose: Purpose, value: string): void {
    const { response, sender } = this.#exchange;
    const attributes = `Path=${this.#basePath || '/'}; HttpOnly; SameSite=${SAME_SITE[purpose]}${sender.isSecure ? '; Secure' : ''}`;
    response.appendHeader('set-cookie', `${this.#nameOf(purpose)}=${value}; ${attributes}`);
  }

  remove(purpose: Purpose): void {
    this.set(purpose, '; Max-Age=0');
  }

  /** Browsers send a cookie to all ports of a host, and each broker on this machine has its own console. */
  #nameOf(purpose: Purpose): string {
    return `sluice-${purpose}-${/:(\d+)$/.exec(this.#exchange.request.headers.host ?? '')?.[1] ?? 'default'}`;
  }
}
