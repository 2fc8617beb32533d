import { runProgram } from './program.ts';

/** The paths of the libraries that a Linux program loads at startup, and of its dynamic loader. A static program has none. */
export async function sharedLibrariesOf(executable: string): Promise<string[]> {
  const { stdout } = await runProgram('ldd', [executable]);
  return Array.from(String(stdout).matchAll(/^\s*(?:\S+ => )?(\/.*) \(0x\w+\)$/gm), ([, path]) => path!);
}
