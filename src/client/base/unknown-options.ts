/** Rejects options that a method does not know, and requests for a dry run that it cannot honor. */
import { isObject } from '../../common/base/collections/values.ts';
import type { SluiceError } from '../../common/base/errors.ts';
import { type Check, fields, unknownOption } from './arguments.ts';
import { invalidOption } from './errors.ts';

export const DRY_RUN_OPTIONS = ['validateOnly', 'dryRun'] as const;

/** Validates the options of a call. The check throws INVALID_OPTION for an unknown one. */
export function knownOptions<T>(checks: { readonly [Name in keyof T]-?: Check }): Check {
  return onlyKnown(fields<Record<string, unknown>>({}, checks));
}

/** Makes a `fields` check throw INVALID_OPTION for other fields. */
export function onlyKnown(check: Check): Check {
  return (value, name) => {
    rejectUnknownOptions(value, check);
    return check(value, name);
  };
}

interface Exceptions {
  /** Fields that the results of other calls have, so that a result can be passed on. */
  readonly returned?: readonly string[];
  /** Options that belong in the method's last argument. */
  readonly settings?: readonly string[];
}

/**
 * Looks at an object or a list of them, and at the nested objects that `check` describes. Never prints a value. A `close`
 * method calls this last, so that a typo cannot leave records unflushed or keep the process alive.
 */
export function rejectUnknownOptions(value: unknown, check: Check, exceptions?: Exceptions): void {
  const { members } = check;
  if (members === undefined) return;
  for (const each of Array.isArray(value) ? value : [value]) {
    // A job or a Request can be passed for its signal.
    if (!isObject(each) || ('signal' in each && !Object.hasOwn(each, 'signal'))) continue;
    for (const option of Object.keys(each)) {
      if (Object.hasOwn(members, option)) rejectUnknownOptions(each[option], members[option]!);
      else if (hasEffect(option, each[option]) && !exceptions?.returned?.includes(option))
        throw exceptions?.settings?.includes(option)
          ? invalidOption(`unknown option ${option}`, 'Pass it in the last argument.')
          : unknownOption(option, Object.keys(members));
    }
  }
}

function hasEffect(option: string, value: unknown): boolean {
  return DRY_RUN_OPTIONS.some((each) => each === option) ? isRequested(value) : value !== undefined;
}

function isRequested(dryRun: unknown): boolean {
  return dryRun !== undefined && dryRun !== false;
}

/** The option with which an argument, or an element of it, asks for a dry run. */
export function dryRunOption(value: unknown): string | undefined {
  if (Array.isArray(value)) return value.map(requestedBy).find(Boolean);
  return requestedBy(value);
}

/** Runs for every record that is sent, so it allocates nothing. */
function requestedBy(value: unknown): string | undefined {
  if (!isObject(value)) return undefined;
  return isRequested(value.validateOnly) ? 'validateOnly' : isRequested(value.dryRun) ? 'dryRun' : undefined;
}

/** For an argument of a method that offers no dry run. */
export function rejectDryRun(method: string, argument: unknown): void {
  const option = dryRunOption(argument);
  if (option !== undefined) throw unsupportedDryRun(method, option);
}

/** `supported` is the option with which the method does offer a dry run. */
export function unsupportedDryRun(method: string, option: string, supported?: string): SluiceError {
  const where = option === supported ? ' in this argument' : '';
  return invalidOption(
    `${method} does not support ${option}${where}, so nothing was changed`,
    supported === undefined
      ? `Skip the call in a dry run, or remove ${option} to make the change.`
      : `Pass { ${supported}: true } as the last argument.`,
  );
}
