/** Like the library's producers, the CLI and the console write no record that they cannot fully validate. */
import type { LoadedSchema } from '../../../client/schemas/load-schema.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { invalidSchema } from '../../../common/schemas/format.ts';
import { JsonSchema } from '../../../common/schemas/json-schema/json-schema.ts';

/** Throws INVALID_SCHEMA. */
export function rejectUncheckedPatterns({ parsed }: LoadedSchema): void {
  const [first] = parsed instanceof JsonSchema ? parsed.uncheckedPatterns() : [];
  if (first === undefined) return;
  throw invalidSchema(
    `${clipText(first.path)}: the pattern ${clipText(first.source)} cannot be enforced`,
    'Use a copy of the schema without this pattern. In a registry, add the copy as a new version, and delete that after producing (docs/reference/schema-formats.md, "JSON Schema limits").',
  );
}
