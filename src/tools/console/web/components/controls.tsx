import type { ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Icon, type IconName } from './icon.tsx';

interface ButtonProps {
  readonly children?: ComponentChildren;
  readonly kind?: 'normal' | 'primary' | 'danger' | 'plain';
  readonly type?: 'button' | 'submit';
  readonly icon?: IconName;
  /** Required for an icon-only button. */
  readonly label?: string;
  readonly isDisabled?: boolean;
  readonly isExpanded?: boolean;
  readonly onClick?: () => void;
}

export function Button(props: ButtonProps) {
  const { children, kind = 'normal', type = 'button', icon, label, isDisabled = false, isExpanded, onClick } = props;
  return (
    <button
      type={type}
      class={`button ${kind} ${children === undefined ? 'only-icon' : ''}`}
      aria-label={label}
      title={label}
      aria-expanded={isExpanded}
      disabled={isDisabled}
      onClick={onClick}
    >
      {icon !== undefined && <Icon name={icon} />}
      {children}
    </button>
  );
}

interface FieldProps {
  readonly label: string;
  readonly hint?: ComponentChildren;
  /** The validation error, if any. */
  readonly fault?: string;
}

interface LabelledProps extends FieldProps {
  readonly render: (attributes: {
    id: string;
    'aria-describedby': string | undefined;
    'aria-invalid': boolean;
  }) => ComponentChildren;
}

function Labelled({ label, hint, fault, render }: LabelledProps) {
  const id = useId();
  const note = fault ?? hint;
  const noteId = note === undefined ? undefined : `${id}-note`;
  return (
    <div class="field">
      <label class="label" for={id}>
        {label}
      </label>
      {render({ id, 'aria-describedby': noteId, 'aria-invalid': fault !== undefined })}
      {note !== undefined && (
        <div id={noteId} class={fault === undefined ? 'hint small' : 'fault small'}>
          {note}
        </div>
      )}
    </div>
  );
}

interface TextFieldProps extends FieldProps {
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly type?: 'text' | 'password' | 'number' | 'datetime-local';
  readonly placeholder?: string;
  readonly isRequired?: boolean;
  readonly hasFocus?: boolean;
  readonly autocomplete?: string;
  readonly min?: number;
  /** Autocomplete suggestions. Other values are also accepted. */
  readonly options?: readonly string[];
}

export function TextField(props: TextFieldProps) {
  const { value, onInput, type = 'text', placeholder, isRequired = false, hasFocus, options } = props;
  const list = useId();
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (hasFocus) input.current?.focus();
  }, [hasFocus]);
  return (
    <Labelled
      {...props}
      render={(attributes) => (
        <>
          <input
            {...attributes}
            ref={input}
            class="input"
            // The JSX typings do not accept a union of input types.
            type={type as 'text'}
            value={value}
            min={props.min}
            step={type === 'datetime-local' ? 1 : undefined}
            placeholder={placeholder}
            required={isRequired}
            autocomplete={props.autocomplete ?? 'off'}
            spellcheck={false}
            list={options === undefined ? undefined : list}
            onInput={(event) => onInput(event.currentTarget.value)}
          />
          {options !== undefined && (
            <datalist id={list}>
              {options.map((option) => (
                <option key={option} value={option} />
              ))}
            </datalist>
          )}
        </>
      )}
    />
  );
}

interface TextAreaProps extends FieldProps {
  readonly value: string;
  readonly rows?: number;
  readonly placeholder?: string;
  readonly isDisabled?: boolean;
  readonly onInput: (value: string) => void;
}

export function TextArea({ value, rows = 4, placeholder, isDisabled, onInput, ...field }: TextAreaProps) {
  return (
    <Labelled
      {...field}
      render={(attributes) => (
        <textarea
          {...attributes}
          class="input"
          rows={rows}
          placeholder={placeholder}
          disabled={isDisabled}
          spellcheck={false}
          onInput={(event) => onInput(event.currentTarget.value)}
          value={value}
        />
      )}
    />
  );
}

/** A value and its label. */
export type Option<Value extends string> = readonly [Value, string];

interface SelectProps<Value extends string> extends FieldProps {
  readonly value: Value;
  readonly options: readonly Option<Value>[];
  readonly onChange: (value: Value) => void;
}

export function Select<Value extends string>({ value, options, onChange, ...field }: SelectProps<Value>) {
  return (
    <Labelled
      {...field}
      render={(attributes) => (
        <select
          {...attributes}
          class="input"
          value={value}
          onChange={(event) => onChange(event.currentTarget.value as Value)}
        >
          {options.map(([option, label]) => (
            <option key={option} value={option}>
              {label}
            </option>
          ))}
        </select>
      )}
    />
  );
}

interface CheckProps {
  readonly label: ComponentChildren;
  readonly isChecked: boolean;
  readonly onChange: (isChecked: boolean) => void;
}

export function Check({ label, isChecked, onChange }: CheckProps) {
  return (
    <label class="check">
      <input type="checkbox" checked={isChecked} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

interface SegmentsProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly Option<Value>[];
  readonly onChange: (value: Value) => void;
}

/** A segmented control: a few options, all visible at once. */
export function Segments<Value extends string>({ label, value, options, onChange }: SegmentsProps<Value>) {
  const name = useId();
  return (
    <div class="segments" role="radiogroup" aria-label={label}>
      {options.map(([option, text]) => (
        <label key={option}>
          <input type="radio" name={name} checked={option === value} onChange={() => onChange(option)} />
          {text}
        </label>
      ))}
    </div>
  );
}

interface SearchInputProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
}

export function SearchInput({ label, value, onInput }: SearchInputProps) {
  return (
    <div class="search-input">
      <Icon name="search" />
      <input
        class="input"
        type="search"
        aria-label={label}
        placeholder={label}
        value={value}
        spellcheck={false}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </div>
  );
}

export interface MenuItem {
  readonly label: string;
  readonly isDangerous?: boolean;
  /** Disables the item, and is shown below its label. */
  readonly whyDisabled?: string | undefined;
  readonly onClick: () => void;
}

/** An overflow menu for less common actions. */
export function Menu({ label, items }: { label: string; items: readonly MenuItem[] }) {
  const [isOpen, setOpen] = useState(false);
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!isOpen) return;
    element.current?.querySelector<HTMLElement>('[role=menuitem]')?.focus();
    const close = (event: Event): void => {
      if (!element.current?.contains(event.target as Node)) setOpen(false);
    };
    document.addEventListener('pointerdown', close);
    return () => document.removeEventListener('pointerdown', close);
  }, [isOpen]);
  const close = (): void => {
    setOpen(false);
    element.current?.querySelector('button')?.focus();
  };
  return (
    <div ref={element} class="menu">
      <Button icon="more" label={label} isExpanded={isOpen} onClick={() => setOpen(!isOpen)} />
      {isOpen && <MenuItems items={items} onClose={close} />}
    </div>
  );
}

function MenuItems({ items, onClose }: { items: readonly MenuItem[]; onClose: () => void }) {
  const move = (event: KeyboardEvent): void => {
    if (event.key === 'Escape' || event.key === 'Tab') onClose();
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return;
    event.preventDefault();
    const buttons = [...(event.currentTarget as HTMLElement).querySelectorAll('button')];
    const next = buttons.indexOf(document.activeElement as HTMLButtonElement) + (event.key === 'ArrowDown' ? 1 : -1);
    buttons.at(next % buttons.length)?.focus();
  };
  return (
    <div class="items" role="menu" tabIndex={-1} onKeyDown={move}>
      {items.map(({ label, isDangerous, whyDisabled, onClick }) => (
        <button
          key={label}
          type="button"
          role="menuitem"
          class={isDangerous ? 'danger' : undefined}
          // Unlike `disabled`, this lets the keyboard and screen readers reach the reason.
          aria-disabled={whyDisabled !== undefined}
          onClick={() => {
            if (whyDisabled !== undefined) return;
            onClose();
            onClick();
          }}
        >
          {label}
          {whyDisabled !== undefined && <div class="small">{whyDisabled}</div>}
        </button>
      ))}
    </div>
  );
}
