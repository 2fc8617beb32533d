/** Errors for the hardening flags of Node.js, whose own errors look like a broken disk, a broken network or a bug. */
import { SluiceError, systemErrorCode } from './errors.ts';

const MAX_CAUSES = 8;

/** `new Function`. Throws SluiceError UNSUPPORTED_NODE_FLAG if Node forbids it. */
export function generateFunction(...parametersAndBody: string[]): (...values: unknown[]) => unknown {
  try {
    return new Function(...parametersAndBody) as (...values: unknown[]) => unknown;
  } catch (cause) {
    if ((cause as Error).name !== 'EvalError') throw cause;
    const flag = '--disallow-code-generation-from-strings';
    throw new SluiceError('UNSUPPORTED_NODE_FLAG', `Sluice generates its codecs at runtime, which ${flag} forbids`, {
      remedy: `Remove ${flag} from Node's command line and from NODE_OPTIONS.`,
      cause,
    });
  }
}

/** The remedy if Node's permission model caused `error` or one of its causes. */
export function permissionRemedy(error: unknown): string | undefined {
  let each = error;
  for (let depth = 0; systemErrorCode(each) !== 'ERR_ACCESS_DENIED'; depth++) {
    if (depth === MAX_CAUSES) return undefined;
    each = (each as Error | undefined)?.cause;
  }
  const { syscall } = each as NodeJS.ErrnoException;
  return syscall === 'connect' || syscall === 'getaddrinfo'
    ? 'Start Node with --allow-net, or without --permission.'
    : "Remove --permission from Node's command line and from NODE_OPTIONS, because it denied this operation.";
}

/** Call it before `listen`, which reports a denial as an uncaught exception. */
export function checkListenPermission(): void {
  if (process.permission?.has('net') !== false) return;
  throw Object.assign(new Error("denied by Node's --permission flag"), { code: 'ERR_ACCESS_DENIED' });
}
