/**
 * Every entry point imports this first, so that an old Node fails with a clear message before it reaches a missing built-in.
 * The bundles keep it in a file of its own, which runs before any other is parsed as CommonJS or evaluated as an ES module.
 */
import { nodeVersionProblem } from './node-version.ts';

const problem = nodeVersionProblem();
if (problem !== undefined) throw new Error(problem);
