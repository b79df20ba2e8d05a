/** The differences in one file, as `--json` shows them. */
import type { BeforeAndAfter, FileDiff } from '../../tree/history/compare.js';
import { toJson } from '../../tree/fields/field.js';

export type FileDiffResult = Omit<FileDiff, 'fields'> & {
  readonly fields: readonly (BeforeAndAfter<unknown> & { readonly field: string })[];
};

export function fileDiffResult(file: FileDiff): FileDiffResult {
  const fields = file.fields.map(({ field, from, to }) => ({
    field,
    from: toJson(from),
    to: toJson(to),
  }));
  return { ...file, fields };
}
