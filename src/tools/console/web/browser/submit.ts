import { useState } from 'preact/hooks';
import { type ApiError, asApiError } from './api.ts';

/** Tracks a form's submission. It stays busy after success, because the form is about to be unmounted. */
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
  return { error, isBusy, onSubmit, clearError: () => setError(undefined) };
}
