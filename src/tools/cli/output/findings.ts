/** How `doctor` and other commands print what the checks have found. */
import { visibleText } from '../../../common/base/text/visible-text.ts';
import { type Finding, Findings, type Severity } from '../../../server/inspect/checks/findings.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { colours } from './colours.ts';

const SYMBOLS: Readonly<Record<Severity, string>> = {
  ok: colours.green('✓'),
  note: colours.cyan('·'),
  warning: colours.yellow('!'),
  error: colours.red('✗'),
};

/** Their commands connect as this command does. */
export function createFindings({ brokers, profile, commandConfig }: ConnectionOptions): Findings {
  const given = Object.entries({ '--brokers': brokers, '--profile': profile, '--command-config': commandConfig });
  return new Findings(given.flatMap(([option, value]) => (value === undefined ? [] : [option, value])));
}

export function formatFinding({ severity, message, remedy, commands = [] }: Finding): string {
  return [
    `${SYMBOLS[severity]} ${message}`,
    ...(remedy === null ? [] : [`  ${colours.dim('→')} ${remedy}`]),
    ...commands.map((command) => `    ${visibleText(command)}`),
  ].join('\n');
}
