import { SluiceError } from '../../common/base/errors.ts';

/** rpk commands that have a different name in Sluice. Suggesting the most similar name would often be wrong. */
const SLUICE_NAMES: ReadonlyMap<string, string> = new Map([
  ['topic consume', 'consume TOPIC'],
  ['topic produce', 'produce TOPIC'],
  ['topic alter-config', 'topics alter TOPIC --config KEY=VALUE'],
  ['topic add-partitions', 'topics alter TOPIC --partitions TOTAL'],
  ['topic trim-prefix', 'topics delete-records TOPIC --before OFFSET'],
  ['group seek', 'groups reset-offsets GROUP --topic TOPIC --to-earliest'],
  ['group offset-delete', 'groups delete-offsets GROUP --topic TOPIC'],
]);

/** Returns an error that suggests the Sluice equivalent if the command line starts with an rpk command. */
export function foreignCommandError([noun = '', verb, ...rest]: readonly string[]): SluiceError | undefined {
  const own = SLUICE_NAMES.get(`${noun.replace(/s$/, '')} ${verb}`);
  if (own === undefined || rest.includes('--help') || rest.includes('-h')) return undefined;
  return new SluiceError('INVALID_ARGUMENT', `unknown command '${noun} ${verb}'`, { remedy: `sluice ${own}` });
}
