import { useState } from 'preact/hooks';
import { type ApiError, asApiError } from './api.ts';

/** The state of a form. It stays busy after a success, because it then disappears. */
export function useSubmit(action: () => Promise<void>) {
  const [error, setError] = useState<ApiError>();
  const [isBusy, setBusy] = useState(false);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    action().catch((reason) => {
      setError(asApiError(reason));
      setBusy(false);
    });
  };
  return { error, isBusy, onSubmit };
}
