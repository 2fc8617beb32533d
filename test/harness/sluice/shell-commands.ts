import { execFileSync } from 'node:child_process';

/** Prints the input and the arguments that bash passes to each command. */
const RECORD = `sluice() { printf '%s\\0' "$#" "$@" "$([ -p /dev/stdin ] && cat)"; }`;

interface Run {
  readonly args: readonly string[];
  readonly input: string;
}

/** Lets bash parse the commands, without running a program. */
export function parsed(commands: readonly string[]): Run[] {
  const script = [RECORD, ...commands].join('\n');
  const texts = execFileSync('bash', ['-c', script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).split(
    '\0',
  );
  const runs: Run[] = [];
  for (let at = 0; at + 1 < texts.length;) {
    const count = Number(texts[at]);
    runs.push({ args: texts.slice(at + 1, at + 1 + count), input: texts[at + 1 + count]! });
    at += count + 2;
  }
  return runs;
}
