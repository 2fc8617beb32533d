/** The one rule for changes: --dry-run shows the plan and stops, and at a terminal a command that destroys shows it and asks. */
import { createInterface } from 'node:readline';
import { SluiceError } from '../../../common/base/errors.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import {
  DRY_RUN_MESSAGE,
  formatTable,
  printJson,
  printMessage,
  printRows,
  printWarning,
  type Row,
} from '../output/output.ts';

/** What `addChangeOptions` and `addDestroyOptions` declare. */
export interface SafetyOptions {
  readonly dryRun: boolean;
  /** Only commands that destroy something have it. */
  readonly yes?: boolean;
  readonly json: boolean;
}

export interface Plan {
  /** Follows "Would", and is also the question: `delete 2 topics and all their records`. */
  readonly action: string;
  /** What the action affects. All rows have the same fields. */
  readonly targets?: readonly Row[];
  /** Why the brokers would refuse it: `you lack the right Delete on orders`. */
  readonly refusal?: string | undefined;
}

/**
 * When a command that destroys something asks, unless --yes is given.
 * - `terminal`: if standard input and standard error are terminals. A program that captures the output would wait for ever.
 * - `keyboard`: if standard input is a terminal. For data that nothing brings back.
 * - `always`: like `keyboard`, and a script fails without --yes.
 * - `never`: with these options, the command destroys nothing.
 */
export type Asking = 'terminal' | 'keyboard' | 'always' | 'never';

/**
 * Returns whether the command makes its change, and throws NOT_CONFIRMED if the user declines. Calls `makePlan` only if somebody
 * reads the plan, so that a script needs neither its time nor its rights.
 */
export async function approve(
  options: SafetyOptions,
  makePlan: () => Plan | Promise<Plan>,
  asking: Asking = 'terminal',
): Promise<boolean> {
  if (!options.dryRun && !mustAsk(options, asking)) return true;
  const plan = await makePlan();
  if (options.dryRun || plan.targets?.length === 0) {
    printPlan(plan, options);
    return false;
  }
  await askFor(plan);
  return true;
}

/** The second half of `approve`, for a command whose dry run has an output of its own. Without a plan, it asks nothing. */
export async function confirm(
  options: Pick<SafetyOptions, 'yes'>,
  makePlan: () => Plan | Promise<Plan | undefined>,
  asking: Asking = 'terminal',
): Promise<void> {
  const plan = mustAsk(options, asking) ? await makePlan() : undefined;
  if (plan !== undefined) await askFor(plan);
}

function mustAsk({ yes }: Pick<SafetyOptions, 'yes'>, asking: Asking): boolean {
  if (yes !== false || asking === 'never') return false;
  if (!process.stdin.isTTY && asking === 'always') {
    throw new SluiceError('NOT_CONFIRMED', 'this cannot be undone, so it needs --yes; nothing was changed');
  }
  return process.stdin.isTTY === true && (asking !== 'terminal' || process.stderr.isTTY === true);
}

async function askFor({ action, targets, refusal }: Plan): Promise<void> {
  if (targets?.[0] !== undefined) process.stderr.write(formatTable(targets, Object.keys(targets[0])));
  if (refusal !== undefined) printWarning(refusal);
  const answer = await ask(`${visibleText(action.charAt(0).toUpperCase() + action.slice(1))}? [y/N] `);
  if (!/^y(es)?$/i.test(answer.trim())) throw new SluiceError('NOT_CONFIRMED', 'cancelled: nothing was changed');
}

function printPlan({ action, targets, refusal }: Plan, { json }: SafetyOptions): void {
  if (json) printJson({ executed: false, action, targets: targets ?? [] });
  else if (targets?.[0] !== undefined) printRows(targets, { json, columns: Object.keys(targets[0]) });
  if (targets?.length === 0) printMessage('Nothing to change.');
  else if (refusal === undefined) printMessage(`Would ${visibleText(action)}.\n${DRY_RUN_MESSAGE}`);
  else printMessage(`${visibleText(`The brokers would refuse to ${action}: ${refusal}`)}.\nNothing was changed.`);
}

/** Ctrl-C and Ctrl-D give an empty answer. */
function ask(question: string): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise<string>((resolve) => {
    terminal.once('close', () => resolve('')).question(question, resolve);
  }).finally(() => terminal.close());
}
