#!/usr/bin/env node
/** The first file of the installed command. It runs `main.ts`, which scripts/bundle-cli.ts has bundled and compiled. */
import { join } from 'node:path';
import { runWithCodeCache } from '../../server/system/process/code-cache.ts';
import { endOnSignalsAsFirstProcess } from '../../server/system/process/first-process.ts';

endOnSignalsAsFirstProcess();
runWithCodeCache(join(import.meta.dirname, 'program.js'));
