/** A place changed by two devices: the text in the file, and the other version in `wn conflicts`. */
import type { Value } from '../../src/crdt/value.js';
import { decodeBlobRef } from '../../src/repo/blobs/blobs.js';
import type { Replica } from '../../src/repo/replica.js';
import { key } from '../../src/repo/index/tables.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { tokensOf } from './ledger.js';

export interface ShownClash {
  readonly kept: string;
  readonly lost: string;
  /** The nearest typed lines above and below. They tell where an empty version is. */
  readonly around: readonly string[];
}

export function* clashesOf(replica: Replica): Iterable<ShownClash> {
  for (const [at] of replica.tables.prefix(key.table('clashes'))) {
    const node = at.slice(2);
    const text = replica.view.text(node) ?? '';
    for (const { range, lost } of replica.fold.documents.clashes(node)) {
      yield { kept: text.slice(...range), lost, around: linesAround(text, range) };
    }
  }
  yield* wholeClashesOf(replica);
}

/** Files with several contents, such as pictures. */
function* wholeClashesOf(replica: Replica): Iterable<ShownClash> {
  const textOf = (value: Value | undefined): string => {
    if (value === undefined || typeof value === 'string') return value ?? '';
    const ref = decodeBlobRef(value);
    // A sync that failed may have left the chunks out.
    const bytes = ref === null ? value : (replica.view.blob(ref) ?? new Uint8Array());
    return Buffer.from(bytes as Uint8Array).toString('utf8');
  };
  for (const conflict of listConflicts(replica)) {
    if (conflict.kind !== 'body') continue;
    const { value, losers } = conflict.field;
    for (const loser of losers)
      yield { kept: textOf(value), lost: textOf(loser.value), around: [] };
  }
}

function linesAround(text: string, [start, end]: readonly [number, number]): readonly string[] {
  const typed = [...text.matchAll(/.+/g)].filter(([line]) => tokensOf(line).length > 0);
  const above = typed.findLast(({ index }) => index < start);
  const below = typed.find(({ 0: line, index }) => index + line.length > end);
  return [above, below].flatMap((found) => found?.[0] ?? []);
}
