import { exportError } from '../browser/exports.ts';
import { visibleText } from '../model/visible-text.ts';
import { Button } from './controls.tsx';
import { Message } from './messages.tsx';
import { Remedy } from './text.tsx';

/** Floats above every page, because an export can fail long after its dialog has closed. */
export function ExportError() {
  const error = exportError.value;
  if (error === undefined) return null;
  const dismiss = (): void => {
    exportError.value = undefined;
  };
  return (
    <div class="notices export-error">
      <Message tone="bad" action={<Button onClick={dismiss}>Dismiss</Button>}>
        <p>{visibleText(error.message)}</p>
        {error.remedy !== undefined && (
          <p>
            <Remedy text={error.remedy} />
          </p>
        )}
      </Message>
    </div>
  );
}
