/** `sluice schemas config` and `mode` */
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { withRegistry } from '../../connection/open-registry.ts';
import { printRows } from '../../output/output.ts';

interface ConfigOptions extends RegistryFlags {
  readonly compatibility?: string;
  readonly normalize?: 'true' | 'false';
  readonly reset: boolean;
}

interface ModeOptions extends RegistryFlags {
  readonly set?: string;
  readonly force: boolean;
  readonly reset: boolean;
}

export async function configure(subject: string | undefined, options: ConfigOptions): Promise<void> {
  const { compatibility: compatibilityLevel, normalize, reset, json } = options;
  const row = await withRegistry(options, async (registry) => {
    if (reset) await registry.deleteConfig(subject);
    if (compatibilityLevel !== undefined || normalize !== undefined) {
      await registry.setConfig(subject, {
        compatibilityLevel,
        normalize: normalize === undefined ? undefined : normalize === 'true',
      });
    }
    const own = await registry.config(subject);
    const config = { ...(await registry.config(subject, { defaultToGlobal: true })), ...own };
    const compatibility = config.compatibilityLevel ?? null;
    return {
      subject: subject ?? null,
      compatibility,
      normalize: config.normalize === true,
      inherited: own === undefined,
    };
  });
  printRows([row], { json, columns: Object.keys(row) });
}

export async function changeMode(subject: string | undefined, options: ModeOptions): Promise<void> {
  const { set, force, reset, json } = options;
  const row = await withRegistry(options, async (registry) => {
    if (reset) await (subject === undefined ? registry.setMode(undefined, 'READWRITE') : registry.deleteMode(subject));
    if (set !== undefined) await registry.setMode(subject, set, { force });
    const own = await registry.mode(subject);
    const mode = (await registry.mode(subject, { defaultToGlobal: true })) ?? null;
    return { subject: subject ?? null, mode, inherited: own === undefined };
  });
  printRows([row], { json, columns: Object.keys(row) });
}
