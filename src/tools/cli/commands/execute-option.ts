import type { Command } from 'commander';

/** Adds the option --execute to a command that prints only a plan without it, and says so in the command's help. */
export function addExecuteOption(command: Command, description: string): Command {
  const summary = command.description();
  return command
    .summary(summary)
    .description(`${summary}; prints only the plan, unless --execute is given`)
    .option('--execute', description, false);
}
