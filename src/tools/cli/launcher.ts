#!/usr/bin/env node
/** The entry point of the installed command. It runs the bundled and precompiled `main.ts`. */
import { nodeVersionProblem } from '../../common/base/process/node-version.ts';
import { runWithCodeCache, startFilesIn } from '../../server/system/process/code-cache.ts';
import { endOnSignalsAsFirstProcess } from '../../server/system/process/first-process.ts';

const problem = nodeVersionProblem();
if (problem === undefined) {
  endOnSignalsAsFirstProcess();
  runWithCodeCache(startFilesIn(import.meta.dirname));
} else {
  console.error(`error: ${problem}`);
  process.exitCode = 1;
}
