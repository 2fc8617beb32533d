import { type AmountKind, parseAmount } from '../model/amounts.ts';
import { TextField } from './controls.tsx';

interface AmountFieldProps {
  readonly kind: AmountKind;
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly placeholder?: string;
  readonly min?: number;
}

/** A duration or size with its unit. It says what it has understood. */
export function AmountField({ kind, min, ...field }: AmountFieldProps) {
  const { meaning, fault } = parseAmount(kind, field.value, min);
  return <TextField {...field} hint={meaning} fault={fault} />;
}
