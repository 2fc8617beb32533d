/** Formats `host:port`. IPv6 addresses get brackets, so that their last group is not read as the port. */
export function formatEndpoint({ host, port }: { readonly host: string; readonly port: number | string }): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]:${port}` : `${host}:${port}`;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}
