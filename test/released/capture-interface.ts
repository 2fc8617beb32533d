/**
 * Writes the public interface of this version to `interface.json`: commands with their options, fields of the JSON output,
 * config names, API versions and exports. `interface.test.ts` compares the code with that snapshot.
 *
 * usage: node test/released/capture-interface.ts
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { parseSync } from 'rolldown/utils';
import { Client, startBroker } from 'sluice';
import { JSON_OUTPUT } from '../../scripts/json-output.ts';
import { brokerOptionNames } from '../../src/server/config/broker-options.ts';
import { topicOptionNames } from '../../src/server/config/topic-options.ts';
import { createProgram } from '../../src/tools/cli/program.ts';
import { projectRoot } from '../harness/system/paths.ts';

export const SNAPSHOT_FILE: string = join(projectRoot, 'test/released/interface.json');

export interface PublicCommand {
  readonly aliases: readonly string[];
  /** `--name <value>` as the help shows it. */
  readonly options: readonly string[];
  readonly arguments: readonly string[];
}

export interface PublicInterface {
  readonly commands: Readonly<Record<string, PublicCommand>>;
  /** Allowed values by command and option, for options that have a fixed list. */
  readonly choices: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;
  readonly jsonOutput: Readonly<Record<string, { readonly kind: string; readonly shape: unknown }>>;
  readonly brokerOptions: readonly string[];
  readonly topicOptions: readonly string[];
  /** Versions by API. */
  readonly apis: Readonly<Record<string, readonly [number, number]>>;
  /** The names of the values and types of each entry point. */
  readonly exports: Readonly<Record<string, readonly string[]>>;
}

function commandsOf(command: Command, path: string): Record<string, PublicCommand> {
  const own: PublicCommand = {
    aliases: command.aliases(),
    options: command.options.map(({ flags }) => flags).sort(),
    arguments: command.registeredArguments.map(
      (each) => `${each.name()}${each.required ? '' : '?'}${each.variadic ? '...' : ''}`,
    ),
  };
  const below = command.commands.map((each) => commandsOf(each, `${path} ${each.name()}`.trim()));
  return Object.assign({ [path]: own }, ...below);
}

function choicesOf(command: Command, path: string): PublicInterface['choices'] {
  const limited = command.options.flatMap(({ long, argChoices }) => (long && argChoices ? [[long, argChoices]] : []));
  const own = limited.length > 0 ? { [path]: Object.fromEntries(limited) } : {};
  return Object.assign(own, ...command.commands.map((each) => choicesOf(each, `${path} ${each.name()}`.trim())));
}

function exportsOf(file: string): string[] {
  const { staticExports } = parseSync(file, readFileSync(file, 'utf8')).module;
  return staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(({ exportName, moduleRequest }) => {
      if (exportName.kind === 'None') return exportsOf(join(dirname(file), moduleRequest!.value));
      return exportName.name ?? 'default';
    });
}

export function exportsOfPackage(root: string): PublicInterface['exports'] {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const entries = Object.entries<Record<string, string>>(exports).flatMap(([path, { 'sluice-source': source }]) =>
    source === undefined ? [] : [[`sluice${path.slice(1)}`, [...new Set(exportsOf(join(root, source)))].sort()]],
  );
  return Object.fromEntries(entries);
}

export async function describeInterface(): Promise<PublicInterface> {
  await using broker = await startBroker();
  await using client = new Client({ brokers: broker.bootstrapServers });
  const [answer] = await client.admin().describeVersions();
  const ranges = [...answer!.versions.ranges];
  return {
    commands: commandsOf(createProgram('0.0.0'), ''),
    choices: choicesOf(createProgram('0.0.0'), ''),
    jsonOutput: JSON.parse(JSON.stringify(JSON_OUTPUT)),
    brokerOptions: [...brokerOptionNames].sort(),
    topicOptions: [...topicOptionNames].sort(),
    apis: Object.fromEntries(ranges.map(([key, { from, to }]) => [key, [from, to]])),
    exports: exportsOfPackage(projectRoot),
  };
}

if (process.argv[1] === import.meta.filename) {
  writeFileSync(SNAPSHOT_FILE, `${JSON.stringify(await describeInterface(), null, 2)}\n`);
}
