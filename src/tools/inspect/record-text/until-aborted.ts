/** Rejects with the signal's reason when it is aborted, even while a read waits for input. */
export async function* untilAborted<Item>(source: AsyncIterable<Item>, signal: AbortSignal): AsyncGenerator<Item> {
  const items = source[Symbol.asyncIterator]();
  let abort = (): void => undefined;
  signal.addEventListener('abort', () => abort());
  try {
    for (;;) {
      const next = await new Promise<IteratorResult<Item>>((resolve, reject) => {
        abort = () => reject(signal.reason);
        if (signal.aborted) abort();
        else items.next().then(resolve, reject);
      });
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    items.return?.().catch(() => undefined);
  }
}
