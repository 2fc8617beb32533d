import { loadPackage } from '../../base/process/load-package.ts';

/**
 * Returns a function that loads a native library on its first call. Most brokers never decompress a batch, and loading
 * all libraries would take a tenth of the start time. `substitute` is called if the library cannot be loaded, as in a
 * bundled program. It returns a replacement or throws.
 */
export function nativeLibrary<Library>(name: string, substitute: (cause: unknown) => Library): () => Library {
  let library: Library | undefined;
  const load = (): Library => {
    try {
      return loadPackage(name) as Library;
    } catch (error) {
      return substitute(error);
    }
  };
  return () => {
    library ??= load();
    return library;
  };
}
