import { formatZone } from '../model/format.ts';
import { fromInputTime, toInputTime } from '../pages/records/query.ts';
import { TextField } from './controls.tsx';

/** Asks for a time in milliseconds, an offset, or a number of records. Other kinds of position need no field. */
export function PositionField({
  kind,
  value,
  onInput,
  showsZone = false,
}: {
  kind: string;
  value: string;
  onInput: (value: string) => void;
  showsZone?: boolean;
}) {
  switch (kind) {
    case 'time':
      return (
        <TextField
          label="Time"
          type="datetime-local"
          value={toInputTime(value)}
          onInput={(text) => onInput(fromInputTime(text))}
          hint={showsZone ? `In your time zone, ${formatZone(value === '' ? Date.now() : Number(value))}` : undefined}
          isRequired
          hasFocus
        />
      );
    case 'offset':
      return <TextField label="Offset" type="number" min={0} value={value} onInput={onInput} isRequired hasFocus />;
    case 'shift':
      return (
        <TextField
          label="Records"
          type="number"
          value={value}
          onInput={onInput}
          hint="Use a negative number to rewind"
          isRequired
          hasFocus
        />
      );
    default:
      return null;
  }
}
