/**
 * Finds text clashes in front matter that belong to a field. For example, one person wrote a list,
 * which is stored as text. Another wrote a word, which is stored as a field and rendered over the
 * text. So the clash is a conflict of the field.
 */
import type { NodeId } from '../../core/model/ids.js';
import { register } from '../../crdt/register.js';
import type { FieldLoser } from '../../crdt/registry.js';
import { set } from '../../crdt/set.js';
import type { Replica } from '../../repo/replica.js';
import { isScalar } from '../fields/field.js';
import { parseFrontMatterFields } from '../fields/frontMatter.js';
import { fieldWithDateResolved } from '../fields/latestDate.js';
import { supportsFields } from '../text/renderFields.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import { textClashes, type TextClash } from './textClashes.js';

export interface FieldTextClashes {
  readonly losers: readonly FieldLoser[];
  /** Text clashes that are settled together with the field. */
  readonly places: readonly TextClash[];
}

/**
 * Splits a file's text clashes. Those within a field's value are in `covered`, by field name; the
 * rest are in `open`.
 */
export function groupClashesByField(
  replica: Replica,
  node: NodeId,
  path: string,
): {
  readonly open: readonly TextClash[];
  readonly covered: ReadonlyMap<string, FieldTextClashes>;
} {
  const covered = new Map<string, FieldTextClashes>();
  const all = textClashes(replica, node);
  const matter =
    all.length > 0 && supportsFields(path) ? parseFrontMatterFields(replica.view.text(node)) : null;
  if (matter?.ok !== true) return { open: all, covered };
  const open = all.filter((place) => {
    const [start, end] = place.clash.range;
    const entry = matter.entries.find(({ slot }) => slot[0] <= start && end <= slot[1]);
    const field = entry && fieldWithDateResolved(replica, node, entry.key);
    // A set shows the items of both sides.
    if (field?.type.number === set.number) return false;
    const losers = field?.value === undefined ? [] : listsIn(replica, place);
    if (entry === undefined || losers.length === 0) return true;
    const known = covered.get(entry.key) ?? { losers: [], places: [] };
    covered.set(entry.key, {
      losers: [...known.losers, ...losers],
      places: [...known.places, place],
    });
    return false;
  });
  return { open, covered };
}

function listsIn(replica: Replica, { clash, kept }: TextClash): readonly FieldLoser[] {
  const sides = [
    { text: kept, by: clash.keptBy },
    { text: clash.lost, by: clash.lostBy },
  ];
  return sides.flatMap(({ text, by }) => {
    const matter = parseFrontMatterFields(`---\nvalue: ${text}\n---\n`);
    const value = matter.ok ? matter.entries[0]?.value : undefined;
    if (value === undefined || isScalar(value)) return [];
    return [{ value, at: stampOfTextOp(replica, by), type: register }];
  });
}
