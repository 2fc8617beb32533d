/** `sluice profile list` */
import type { JsonOptions } from '../../connection/connection-options.ts';
import { type Profiles, readProfiles } from '../../connection/profiles.ts';
import { printRows, type Row } from '../../output/output.ts';

export function listProfiles(options: JsonOptions): void {
  printProfiles(readProfiles(), options);
}

/** Passwords are not shown. */
export function printProfiles(
  { current, profiles }: Profiles,
  { json }: JsonOptions,
  names = Object.keys(profiles),
): void {
  const rows = names.map((name): Row => {
    const { brokers, commandConfig = null, security } = profiles[name]!;
    return { name, brokers, current: name === current, user: security?.['sasl.username'] ?? null, commandConfig };
  });
  printRows(rows, { json, columns: ['name', 'brokers', 'current', 'user', 'commandConfig'] });
}
