import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { asApiError } from '../browser/api.ts';
import { copy } from '../browser/clipboard.ts';
import { rememberFocus } from '../browser/focus.ts';
import { notify } from '../browser/notices.ts';
import { type Change, rejectIfPreviewable, sendChange, usePlan, withFields } from '../browser/plan.ts';
import { reloadAll } from '../browser/resource.ts';
import { session } from '../browser/session.ts';
import { useSubmit } from '../browser/submit.ts';
import { visibleText } from '../model/visible-text.ts';
import { Button, TextField } from './controls.tsx';
import { ErrorMessage } from './messages.tsx';
import { PlanView } from './plan.tsx';

const DISCARD_QUESTION = 'Discard what you have typed?';

interface DialogProps {
  readonly label: string;
  readonly isWide?: boolean;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog that closes on Escape. If it has a text area, such as for a record, Escape asks before it discards any input. */
export function Dialog({ onClose, ...props }: DialogProps) {
  const [hasDraft, setHasDraft] = useState(false);
  const [isAsking, setAsking] = useState(false);
  const keep = (): void => setAsking(false);
  // Browsers do not let a page prevent two `cancel` events in a row, so handle the key itself.
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || !hasDraft || event.isComposing) return;
    event.preventDefault();
    setAsking(!isAsking);
  };
  // The question comes first, so that it is unmounted first and the dialog has the last word on the focus.
  return (
    <>
      {isAsking && (
        <Modal label={DISCARD_QUESTION} onClose={keep} onKeyDown={onKeyDown}>
          <div class="content">
            <h2>{DISCARD_QUESTION}</h2>
            <div class="actions">
              <Button onClick={keep}>Keep editing</Button>
              <Button kind="danger" onClick={onClose}>
                Discard
              </Button>
            </div>
          </div>
        </Modal>
      )}
      <Modal
        {...props}
        onClose={hasDraft ? () => setAsking(true) : onClose}
        onKeyDown={onKeyDown}
        onInput={(dialog) => setHasDraft(dialog.querySelector('textarea') !== null)}
      />
    </>
  );
}

interface ModalProps extends DialogProps {
  readonly onKeyDown: (event: KeyboardEvent) => void;
  readonly onInput?: (dialog: HTMLDialogElement) => void;
}

/** Traps the focus, and restores it when it closes. */
function Modal({ label, isWide = false, onClose, onKeyDown, onInput, children }: ModalProps) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const restoreFocus = rememberFocus();
    const dialog = element.current;
    dialog?.showModal();
    return () => {
      dialog?.close();
      restoreFocus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      class={`dialog ${isWide ? 'wide' : ''}`}
      aria-label={label}
      onKeyDown={onKeyDown}
      onInput={({ currentTarget }) => onInput?.(currentTarget)}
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
  /** Disables the button, for a reason that the form shows. */
  readonly isBlocked?: boolean;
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
  const { error, isBusy, onSubmit, clearError } = useSubmit(async () => {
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
  // The buttons among the fields, such as one that removes a header, change the input too.
  const onClick = ({ target }: Event): void => {
    if ((target as Element).closest('button:not(form :is(.actions, .command, .plan) *)') !== null) clearError();
  };
  const commandLabel = `Equivalent command${session.value?.cluster.isSecured ? ', with your current profile' : ''}`;
  const isReady = command !== undefined && !plan.isPending && (typedName === undefined || typed === typedName);
  return (
    <Dialog label={title} isWide={isWide} onClose={onClose}>
      <form ref={form} onSubmit={onSubmit} onInput={clearError} onClickCapture={onClick}>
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
            isDisabled={!isReady || isBusy || props.isBlocked}
          >
            {action}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
