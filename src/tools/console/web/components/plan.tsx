import type { Plan, Target } from '../../../inspect/plans/plan.ts';
import type { ApiError } from '../browser/api.ts';
import type { PlanState } from '../browser/plan.ts';
import { visibleText } from '../model/visible-text.ts';
import { Button } from './controls.tsx';
import { Message } from './messages.tsx';

const MAX_SHOWN_TARGETS = 200;
/** Errors that the change itself would meet too. An outage may end, and a preview can need more permissions than its change. */
const REJECTIONS = /^(INVALID_(ARGUMENT|OPTION|REQUEST)|UNKNOWN_TOPIC_OR_PARTITION|NOT_A_QUEUE|\w+_NOT_FOUND)$/;

/** Shows what a change would do, in the same words as the CLI. */
export function PlanView({ plan, error, isPending, reload, hasOwnTable }: PlanState & { hasOwnTable: boolean }) {
  return (
    <div class="plan" aria-live="polite" aria-busy={isPending}>
      {plan?.refusal !== undefined && (
        <Warning lines={[`This change would be rejected: ${plan.refusal}.`]} onReload={reload} />
      )}
      {plan !== undefined && <Effects plan={plan} hasOwnTable={hasOwnTable} />}
      {error !== undefined && <Warning lines={failureLines(error)} onReload={reload} />}
      {isPending && (plan ?? error) === undefined && <p class="quiet">Previewing the change</p>}
    </div>
  );
}

function failureLines({ code, message, remedy }: ApiError): string[] {
  const lines = REJECTIONS.test(code)
    ? [`This change would be rejected: ${message.replace(/\.$/, '')}.`]
    : ['The change could not be previewed.', message];
  return remedy ? [...lines, remedy] : lines;
}

function Effects({ plan, hasOwnTable }: { plan: Plan; hasOwnTable: boolean }) {
  const { action, targets, consequences = [], warnings = [], refusal } = plan;
  if (targets?.length === 0) return refusal === undefined ? <p>Nothing to change.</p> : null;
  return (
    <>
      {refusal === undefined && <p>{visibleText([`This will ${action}.`, ...consequences].join(' '))}</p>}
      {warnings.length > 0 && <Warning lines={warnings} />}
      {targets !== undefined && !hasOwnTable && <Targets targets={targets} />}
    </>
  );
}

function Warning({ lines, onReload }: { lines: readonly string[]; onReload?: () => void }) {
  return (
    <Message tone="warning" action={onReload && <Button onClick={onReload}>Check again</Button>}>
      {lines.map((line) => (
        <p key={line}>{visibleText(line)}</p>
      ))}
    </Message>
  );
}

function labelOf(column: string): string {
  return column.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

function Targets({ targets }: { targets: readonly Target[] }) {
  const columns = Object.keys(targets[0]!);
  return (
    <>
      <table class="targets" aria-label="What the change affects">
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column}>{labelOf(column)}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {targets.slice(0, MAX_SHOWN_TARGETS).map((target) => (
            <tr>
              {columns.map((column) => (
                <td key={column} data-label={labelOf(column)}>
                  {visibleText(String(target[column] ?? '–'))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {targets.length > MAX_SHOWN_TARGETS && <p class="quiet">And {targets.length - MAX_SHOWN_TARGETS} more.</p>}
    </>
  );
}
