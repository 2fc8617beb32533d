/**
 * The confirmation policy for all changes: --dry-run shows the plan and stops, and on a terminal, a destructive command
 * shows the plan and prompts.
 */

import { createInterface } from 'node:readline';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import type { Plan } from '../../inspect/plans/plan.ts';
import { previewOf, whyOutdated } from '../../inspect/plans/preview.ts';
import { ExitCode } from '../exit-codes.ts';
import { dryRunMessage, formatTable, printJson, printMessage, printRows, printWarning } from '../output/output.ts';

/** What `addChangeOptions` and `addDestroyOptions` declare. */
export interface SafetyOptions {
  readonly dryRun: boolean;
  /** Only destructive commands have this option. */
  readonly yes?: boolean;
  readonly json: boolean;
}

/**
 * When a destructive command prompts for confirmation, unless --yes is given.
 * - `terminal`: if standard input and standard error are terminals. A program that captures the output would otherwise
 *   hang.
 * - `keyboard`: if standard input is a terminal. Used when the data cannot be recovered.
 * - `always`: like `keyboard`, but a script fails without --yes.
 * - `never`: the command is not destructive with these options.
 */
export type Asking = 'terminal' | 'keyboard' | 'always' | 'never';

/**
 * What a command does when it does not prompt, as in a script.
 * - `no plan`: skips the plan, saving the time and permissions that it needs.
 * - `warn`: prints the plan's warnings. If planning fails, for example for lack of a permission, the command continues
 *   without them. If the plan has a hazard, the command fails without --yes.
 */
export type Unasked = 'no plan' | 'warn';

/**
 * `isShown` is false if only the warnings are printed. After the user confirms a plan that has an identity, it is built
 * again with `isRecheck`, and must then reflect the current state of the cluster.
 */
type PlanMaker<Result> = (isShown: boolean, isRecheck?: boolean) => Result | Promise<Result>;

/**
 * Returns whether the command should apply its change. Throws NOT_CONFIRMED if the user declines, and PREVIEW_OUTDATED if
 * the confirmed plan no longer applies.
 */
export async function approve(
  options: SafetyOptions,
  makePlan: PlanMaker<Plan>,
  asking: Asking = 'terminal',
  unasked: Unasked = 'no plan',
): Promise<boolean> {
  if (!options.dryRun && !mustAsk(options, asking)) {
    if (unasked === 'warn') await warnOnly(options, makePlan);
    return true;
  }
  const plan = await makePlan(true);
  if (options.dryRun || plan.targets?.length === 0) {
    printPlan(plan, options);
    return false;
  }
  await askFor(plan, makePlan);
  return true;
}

/**
 * Like `approve`, for a command that prints its own table or JSON in a dry run. In a dry run, this prints only the
 * plan's sentences, or only its warnings with --json. If there is no plan, it neither prints nor prompts.
 */
export async function confirm(
  options: Partial<SafetyOptions> & { readonly execute?: boolean },
  makePlan: PlanMaker<Plan | undefined>,
  asking: Asking = 'terminal',
  unasked: Unasked = 'no plan',
): Promise<void> {
  const isDryRun = options.dryRun === true || options.execute === false;
  if (!isDryRun && !mustAsk(options, asking)) return unasked === 'warn' ? warnOnly(options, makePlan) : undefined;
  const plan = await makePlan(true);
  if (plan === undefined) return;
  if (!isDryRun) return askFor(plan, makePlan);
  failIfRejected(plan);
  if (options.json && plan.refusal === undefined) printWarnings(plan);
  else printSentences(plan);
}

/** A dry run has the exit code that the real run would have. */
function failIfRejected({ refusal, failsInPart }: Plan): void {
  if (refusal !== undefined || failsInPart === true) process.exitCode = ExitCode.FAILED;
}

async function warnOnly({ yes }: Pick<SafetyOptions, 'yes'>, makePlan: PlanMaker<Plan | undefined>): Promise<void> {
  const plan = await Promise.resolve(false).then(makePlan).catch(recoverWith(undefined));
  if (plan === undefined) return;
  printWarnings(plan);
  if (plan.hazard !== undefined && yes === false)
    throw new SluiceError('NOT_CONFIRMED', `${plan.hazard}, so this needs --yes; nothing was changed`);
}

function mustAsk({ yes }: Pick<SafetyOptions, 'yes'>, asking: Asking): boolean {
  if (yes !== false || asking === 'never') return false;
  if (!process.stdin.isTTY && asking === 'always') {
    throw new SluiceError('NOT_CONFIRMED', 'this cannot be undone, so it needs --yes; nothing was changed');
  }
  return process.stdin.isTTY === true && (asking !== 'terminal' || process.stderr.isTTY === true);
}

async function askFor(plan: Plan, makePlan: PlanMaker<Plan | undefined>): Promise<void> {
  const { action, refusal } = plan;
  printEffects(plan);
  printTargets(plan);
  if (refusal !== undefined) printWarning(refusal);
  const answer = await ask(`${visibleText(action.charAt(0).toUpperCase() + action.slice(1))}? [y/N] `);
  if (!/^y(es)?$/i.test(answer.trim())) throw new SluiceError('NOT_CONFIRMED', 'cancelled: nothing was changed');
  const current = plan.identity && (await makePlan(true, true));
  const outdated = current && whyOutdated(previewOf(plan), current, 'To apply the new plan, run the command again.');
  if (!outdated) return;
  printSentences(current);
  printTargets(current);
  throw outdated;
}

function printTargets({ targets }: Plan): void {
  if (targets?.[0] !== undefined) process.stderr.write(formatTable(targets, Object.keys(targets[0])));
}

function printPlan(plan: Plan, { json }: SafetyOptions): void {
  const { action, targets, refusal } = plan;
  failIfRejected(plan);
  if (json) printJson({ executed: false, action, targets: targets ?? [] });
  else if (targets?.[0] !== undefined) printRows(targets, { json, columns: Object.keys(targets[0]) });
  if (targets?.length === 0 && refusal === undefined) {
    printMessage('Nothing to change.');
    return;
  }
  printSentences(plan);
  printMessage(dryRunMessage());
}

function printSentences(plan: Plan): void {
  const { action, refusal } = plan;
  printMessage(
    visibleText(refusal === undefined ? `Would ${action}.` : `The brokers would refuse to ${action}: ${refusal}.`),
  );
  printEffects(plan);
}

function printEffects(plan: Plan): void {
  const { consequences = [], refusal } = plan;
  if (refusal === undefined) for (const consequence of consequences) printMessage(visibleText(consequence));
  printWarnings(plan);
}

export function printWarnings({ warnings = [] }: Plan): void {
  for (const warning of warnings) printWarning(warning);
}

/** Ctrl-C and Ctrl-D give an empty answer. */
function ask(question: string): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise<string>((resolve) => {
    terminal.once('close', () => resolve('')).question(question, resolve);
  }).finally(() => terminal.close());
}
