#!/usr/bin/env node
/** The first file of the installed command. It runs `main.ts`, which scripts/bundle-cli.ts has bundled and compiled. */
import { join } from 'node:path';
import { runWithCodeCache } from '../../server/system/process/code-cache.ts';

/** Only functions that have run get bytecode, so it is stored by a broker that has started. */
const SAVE_AFTER_MS = 3000;

runWithCodeCache(join(import.meta.dirname, 'program.js'), process.argv.includes('start') ? SAVE_AFTER_MS : undefined);
