import { loadPackage } from '../../base/process/load-package.ts';

/**
 * Returns a function that loads a native library on its first call. Most brokers never decompress a batch, and loading
 * all libraries would take a tenth of the start time. `substitute` is called if the library cannot be loaded, as in a
 * bundled program. It returns a replacement.
 */
export function nativeLibrary<Library>(name: string, substitute: () => Library): () => Library {
  let library: Library | undefined;
  const load = (): Library => {
    try {
      return loadPackage(name) as Library;
    } catch {
      return substitute();
    }
  };
  return () => {
    library ??= load();
    return library;
  };
}
