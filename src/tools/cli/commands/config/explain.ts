/** `sluice config explain`: the configuration that `sluice start` would use with the same options. */
import type { JsonOptions } from '../../connection/connection-options.ts';
import { printRows } from '../../output/output.ts';
import { type ConfigurationOptions, loadConfiguration } from '../start/configuration.ts';

interface ExplainConfigOptions extends ConfigurationOptions, JsonOptions {
  readonly changed: boolean;
}

const EFFECTS = { later: 'not yet', never: 'none' } as const;

export function explainConfig(options: ExplainConfigOptions): void {
  const rows = loadConfiguration(options)
    .explain()
    .filter(({ source }) => !options.changed || source !== 'default')
    .map(({ name, value, source, origin, inert }) => ({
      name,
      value,
      source,
      origin: origin === '' ? null : origin,
      effect: inert === undefined ? 'yes' : EFFECTS[inert],
    }));
  printRows(rows, { json: options.json, columns: ['name', 'value', 'source', 'origin', 'effect'] });
}
