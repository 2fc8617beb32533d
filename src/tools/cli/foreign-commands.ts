import { SluiceError } from '../../common/base/errors.ts';

/** Commands of rpk that have another name here. The most similar name would often be the wrong one. */
const OWN_NAMES: ReadonlyMap<string, string> = new Map([
  ['topic consume', 'consume TOPIC'],
  ['topic produce', 'produce TOPIC'],
  ['topic alter-config', 'topics alter TOPIC --config KEY=VALUE'],
  ['topic add-partitions', 'topics alter TOPIC --partitions TOTAL'],
  ['topic trim-prefix', 'topics delete-records TOPIC --before OFFSET'],
  ['group seek', 'groups reset-offsets GROUP --topic TOPIC --to-earliest'],
  ['group offset-delete', 'groups delete-offsets GROUP --topic TOPIC'],
]);

/** The error for a command line that begins with one of them. */
export function foreignCommandError([noun = '', verb, ...rest]: readonly string[]): SluiceError | undefined {
  const own = OWN_NAMES.get(`${noun.replace(/s$/, '')} ${verb}`);
  if (own === undefined || rest.includes('--help') || rest.includes('-h')) return undefined;
  return new SluiceError('INVALID_ARGUMENT', `unknown command '${noun} ${verb}'`, { remedy: `sluice ${own}` });
}
