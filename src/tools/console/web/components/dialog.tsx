import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { asApiError } from '../browser/api.ts';
import { copy } from '../browser/clipboard.ts';
import { notify } from '../browser/notices.ts';
import { type Change, rejectIfPreviewable, sendChange, usePlan, withFields } from '../browser/plan.ts';
import { reloadAll } from '../browser/resource.ts';
import { session } from '../browser/session.ts';
import { useSubmit } from '../browser/submit.ts';
import { visibleText } from '../model/visible-text.ts';
import { Button, TextField } from './controls.tsx';
import { ErrorMessage } from './messages.tsx';
import { PlanView } from './plan.tsx';

interface DialogProps {
  readonly label: string;
  readonly isWide?: boolean;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog. It traps focus, closes on Escape, and restores focus when it closes. */
export function Dialog({ label, isWide = false, onClose, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const previous = document.activeElement;
    const dialog = element.current;
    dialog?.showModal();
    return () => {
      dialog?.close();
      if (previous instanceof HTMLElement) previous.focus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      class={`dialog ${isWide ? 'wide' : ''}`}
      aria-label={label}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      {children}
    </dialog>
  );
}

/** Wraps each word in a span, because browsers would otherwise break options and host names at hyphens. */
function wordsOf(text: string): ComponentChildren {
  return text.split(/( +)/).map((word) => (word.startsWith(' ') ? word : <span>{word}</span>));
}

/** Monospace text with a copy button. */
export function CopyBox({ label, text }: { label: string; text: string }) {
  const [isCopied, setCopied] = useState(false);
  const line = useRef<HTMLPreElement>(null);
  const onCopy = async (): Promise<void> => {
    // Also select the text, so that the user can copy it manually if clipboard access is denied.
    setCopied(await copy(text));
    if (line.current !== null) getSelection()?.selectAllChildren(line.current);
  };
  return (
    <div class="command">
      <div class="small quiet">{label}</div>
      <div class="line">
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
        <pre ref={line} tabIndex={0}>
          {wordsOf(visibleText(text))}
        </pre>
        <Button
          kind="plain"
          icon={isCopied ? 'check' : 'copy'}
          label={isCopied ? 'Copied' : `Copy: ${label}`}
          onClick={() => void onCopy()}
        />
      </div>
    </div>
  );
}

export interface ChangeDialogProps<Result> {
  readonly title: string;
  /** The text of the button that makes the change, such as `Delete topic`. */
  readonly action: string;
  /** The equivalent CLI command. Undefined until the form is valid, and null if there is no equivalent. */
  readonly command: string | null | undefined;
  readonly isDangerous?: boolean;
  readonly isWide?: boolean;
  /** The name that the user must type to confirm a change that deletes data. */
  readonly typedName?: string;
  /** The request to preview and send. The dialog closes on success and shows the error on failure. */
  readonly change: Change | 'only adds';
  /** Omits the plan's table, because the form already shows what the change affects. */
  readonly hasOwnTable?: boolean;
  /** Applies the change, for cases where sending `change` is not enough. `confirmed` is `change` with its preview. */
  readonly onApply?: (confirmed: Change) => Promise<Result>;
  readonly onApplied?: (result: Result) => void;
  /** The confirmation message. */
  readonly done: string | ((result: Result) => string);
  readonly onClose: () => void;
  /** The form fields. Explanations of the change's effects belong in its plan. */
  readonly children?: ComponentChildren;
}

/** Every change goes through this dialog, which shows its plan and the equivalent command before the change is made. */
export function ChangeDialog<Result>(props: ChangeDialogProps<Result>) {
  const { title, action, command, isDangerous = false, isWide, typedName, onApply, done, onClose, children } = props;
  const change = props.change === 'only adds' || command === undefined ? undefined : props.change;
  const plan = usePlan(change);
  const [typed, setTyped] = useState('');
  const apply = async (): Promise<Result> => {
    if (change !== undefined && plan.error !== undefined) await rejectIfPreviewable(change);
    const confirmed = change && withFields(change, { preview: plan.plan?.preview });
    return (onApply ?? sendChange<Result>)(confirmed!);
  };
  const { error, isBusy, onSubmit } = useSubmit(async () => {
    const result = await apply().catch((reason: unknown) => {
      // A failed attempt may have changed something, or found that the cluster has changed.
      plan.reload();
      if (asApiError(reason).code === 'PREVIEW_OUTDATED') setTyped('');
      throw reason;
    });
    props.onApplied?.(result);
    onClose();
    notify(typeof done === 'string' ? done : done(result));
    await reloadAll();
  });
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => {
    // The buttons are sticky, but the error above them may be scrolled out of view.
    if (error !== undefined) form.current?.scrollIntoView({ block: 'end' });
  }, [error]);
  const commandLabel = `Equivalent command${session.value?.cluster.isSecured ? ', with your current profile' : ''}`;
  const isReady = command !== undefined && !plan.isPending && (typedName === undefined || typed === typedName);
  return (
    <Dialog label={title} isWide={isWide} onClose={onClose}>
      <form ref={form} onSubmit={onSubmit}>
        <h2>{visibleText(title)}</h2>
        {children}
        <PlanView {...plan} hasOwnTable={props.hasOwnTable === true} />
        {typedName !== undefined && (
          <TextField label={`Type "${visibleText(typedName)}" to confirm`} value={typed} onInput={setTyped} />
        )}
        {command && <CopyBox label={commandLabel} text={command} />}
        {command === null && <p class="quiet small">The command line has no equivalent.</p>}
        {error !== undefined && <ErrorMessage error={error} />}
        <div class="actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button
            type="submit"
            kind={isDangerous || plan.plan?.warnings?.length ? 'danger' : 'primary'}
            isDisabled={!isReady || isBusy}
          >
            {action}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
