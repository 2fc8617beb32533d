/** The program behind `npm run format`. */
import { spawnSync } from 'node:child_process';
import { biomeTargets } from './changed-files.ts';

const command = `biome check --write ${biomeTargets(process.argv.slice(2))}`;
process.exitCode = spawnSync(command, { shell: true, stdio: 'inherit' }).status ?? 1;
