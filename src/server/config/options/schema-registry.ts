/** Options for the schema registry. */
import { parseUrl } from '../../../common/base/text/url-credentials.ts';
import { bool, list, string } from '../option.ts';

function isHttpUrl(text: string): boolean {
  const url = parseUrl(text);
  if (url === undefined) return false;
  const { protocol, search, hash, username, password } = url;
  return /^https?:$/.test(protocol) && search + hash + username + password === '';
}

function isAddress(text: string): boolean {
  return text === 'none' || Number(/^(?:\[[^\]]+\]|[^:\s/]+):(\d{1,5})$/.exec(text)?.[1]) <= 65535;
}

export const schemaRegistryOptions = {
  'sluice.schema.registry.enable': bool(
    { default: false },
    'Enables the built-in schema registry, which stores its state in the _schemas topic. Use the same value on all brokers.',
  ),
  'sluice.schema.registry.listener': string(
    { default: 'localhost:8081', check: { accepts: isAddress, allowed: 'host:port, or none' } },
    'Address that the schema registry listens on, or none. Use [::] to bind to all IPv4 and IPv6 interfaces. Without authentication, anyone who can reach the registry can modify any schema.',
  ),
  'sluice.schema.registry.advertised.url': string(
    { default: null, check: { accepts: isHttpUrl, allowed: 'an http or https URL without credentials or a query' } },
    "Schema registry URL advertised to the CLI and web console, such as a proxy URL. By default, the URL is derived from the registry's listener address.",
  ),
  'sluice.schema.registry.security.listener.name': string(
    { default: null, check: { accepts: (text) => text !== '', allowed: 'the name of a listener' } },
    'Broker listener whose users, tokens and certificates the schema registry uses for authentication. Defaults to the first listener with authentication enabled.',
  ),
  'sluice.schema.registry.cleartext.login.enable': bool(
    { default: false },
    'Whether the schema registry accepts passwords and tokens over unencrypted remote connections, for example behind a TLS-terminating proxy.',
  ),
  'sluice.schema.registry.highest.ids': list(
    { default: '', mayBeEmpty: true, mode: 'cluster-wide' },
    'Highest schema ID assigned in each context, as context:id (for example, .:42 for the default context). New schemas always receive higher IDs, even if the _schemas topic is lost. The controller sets this option.',
  ),
} as const;
