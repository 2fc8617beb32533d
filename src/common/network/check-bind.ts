import { lookup } from 'node:dns/promises';
import net from 'node:net';

/**
 * Rejects with the system's error if a server could not bind the address. Listening even briefly would fool scripts that
 * wait for the port. Bun and Deno cannot bind without listening, so they skip the check.
 */
export async function checkBind(host: string, port: number): Promise<void> {
  if (net.BoundSocket === undefined) return;
  const { address } = await lookup(host);
  new net.BoundSocket({ host: address, port }).close();
}
