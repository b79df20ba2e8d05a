/**
 * Detects text edits that are hidden because another author concurrently saved the file as content
 * that doesn't merge (in another encoding, say). Text and whole contents are stored separately, so
 * neither overwrites the other.
 */
import { stamp, type Stamp } from '../../core/model/hlc.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { shownAt } from '../../crdt/registry.js';
import { commitOf } from '../history/frontier.js';
import type { Head } from '../../crdt/text/op.js';
import type { History } from '../history/history.js';
import type { DocumentHeads, NodeRecord } from './node.js';

/**
 * Time of the newest text edit that the author of the whole content hadn't seen. Null if there is
 * none.
 */
export function hiddenText(
  history: History,
  { document, fields, strong }: NodeRecord,
): Stamp | null {
  if (document === null || strong !== null) return null;
  if (shownAt(fields, [ATTRIBUTE.format])?.value !== 'whole') return null;
  const body = shownAt(fields, [ATTRIBUTE.body]);
  return body?.value === undefined ? null : newestUnseenEdit(history, document, body.at);
}

/**
 * Checks whether a file shows its text document while it also has a version that doesn't merge,
 * such as binary content, which is then hidden.
 */
export function hidesWhole({ created, fields, strong }: NodeRecord): boolean {
  if (created?.type !== 'file' || strong !== null) return false;
  if (shownAt(fields, [ATTRIBUTE.format])?.value === 'whole') return false;
  const body = shownAt(fields, [ATTRIBUTE.body])?.value;
  return body !== undefined && typeof body !== 'string';
}

/** Time of the newest text edit that the author of a write hadn't seen. Null if there is none. */
export function newestUnseenEdit(
  history: History,
  document: DocumentHeads,
  written: Stamp,
): Stamp | null {
  const writer = commitOf(history, written);
  if (writer === null) return null;
  return newestEdit(history, document, (typed) => !history.inPast(typed, writer));
}

/** Time of the newest text edit, of those that `counts` accepts. */
export function newestEdit(
  history: History,
  { last }: DocumentHeads,
  counts: (typed: Head) => boolean = () => true,
): Stamp | null {
  const stamps = [...last.values()]
    .filter(counts)
    .map(({ log, seq, index }) =>
      stamp((history.record({ log, seq })?.hlc ?? 0n) + BigInt(index), log),
    );
  return stamps.sort().at(-1) ?? null;
}
