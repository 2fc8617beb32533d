import { createInterface } from 'node:readline/promises';
import { SluiceError } from '../../../common/base/errors.ts';

/** Asks a question, unless --yes is given or standard input is not a terminal. Throws NOT_CONFIRMED. */
export async function confirm(question: string, { yes }: { readonly yes: boolean }): Promise<void> {
  if (yes || !process.stdin.isTTY) return;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} [y/N] `);
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new SluiceError('NOT_CONFIRMED', 'cancelled: nothing was changed');
}

/** Like `confirm`, but a script needs --yes too. */
export async function confirmExplicitly(question: string, options: { readonly yes: boolean }): Promise<void> {
  if (options.yes || process.stdin.isTTY) return confirm(question, options);
  throw new SluiceError('NOT_CONFIRMED', 'this cannot be undone, so it needs --yes; nothing was changed');
}
