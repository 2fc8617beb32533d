/** Options of the schema registry. */
import { bool, list, string } from '../option.ts';

function isHttpUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, search, hash, username, password } = new URL(text);
  return /^https?:$/.test(protocol) && search + hash + username + password === '';
}

function isAddress(text: string): boolean {
  return text === 'none' || Number(/^(?:\[[^\]]+\]|[^:\s/]+):(\d{1,5})$/.exec(text)?.[1]) <= 65535;
}

export const schemaRegistryOptions = {
  'sluice.schema.registry.enable': bool(
    { default: false },
    'Whether the broker serves a schema registry, with its state in the topic _schemas. Give all brokers the same value.',
  ),
  'sluice.schema.registry.listener': string(
    { default: 'localhost:8081', check: { accepts: isAddress, allowed: 'host:port, or none' } },
    'Address of the schema registry, or none. [::] stands for all addresses of IPv4 and IPv6. Without authentication, everybody who reaches it can change all schemas.',
  ),
  'sluice.schema.registry.advertised.url': string(
    { default: null, check: { accepts: isHttpUrl, allowed: 'an http or https URL without a user or parameters' } },
    'URL at which the command line and the console reach the schema registry, for example through a proxy. If unset, it follows from the address.',
  ),
  'sluice.schema.registry.security.listener.name': string(
    { default: null, check: { accepts: (text) => text !== '', allowed: 'the name of a listener' } },
    'Listener whose users, tokens and certificates the schema registry uses. If unset, the first one with authentication.',
  ),
  'sluice.schema.registry.cleartext.login.enable': bool(
    { default: false },
    'Whether the schema registry accepts passwords and tokens without TLS from other machines, for example behind a proxy that ends TLS.',
  ),
  'sluice.schema.registry.highest.ids': list(
    { default: '', mayBeEmpty: true, mode: 'cluster-wide' },
    'The highest schema id of each context, such as .:42. New ids are higher, also if _schemas is lost. The controller sets this option.',
  ),
} as const;
