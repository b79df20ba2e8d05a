/**
 * Detects text edits that are hidden because another author concurrently saved the file as content
 * that doesn't merge (in another encoding, say). Text and whole contents are stored separately, so
 * neither overwrites the other.
 */
import { stamp, type Stamp } from '../../core/model/hlc.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { commitOfStamp } from '../history/frontier.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { History } from '../history/history.js';
import type { DocumentHeads, NodeRecord } from './node.js';

/**
 * Time of the newest text edit that the author of the whole content hadn't seen. Null if there is
 * none.
 */
export function newestHiddenEditStamp(
  history: History,
  { document, fields, strong }: NodeRecord,
): Stamp | null {
  if (document === null || strong !== null) return null;
  if (shownFieldAt(fields, [ATTRIBUTE.format])?.value !== 'whole') return null;
  const body = shownFieldAt(fields, [ATTRIBUTE.body]);
  return body?.value === undefined ? null : newestUnseenEditStamp(history, document, body.at);
}

/**
 * Checks whether a file shows its text document while it also has a version that doesn't merge,
 * such as binary content, which is then hidden.
 */
export function textHidesWholeContent({ created, fields, strong }: NodeRecord): boolean {
  if (created?.type !== 'file' || strong !== null) return false;
  if (shownFieldAt(fields, [ATTRIBUTE.format])?.value === 'whole') return false;
  const body = shownFieldAt(fields, [ATTRIBUTE.body])?.value;
  return body !== undefined && typeof body !== 'string';
}

/** Time of the newest text edit that the author of a write hadn't seen. Null if there is none. */
export function newestUnseenEditStamp(
  history: History,
  document: DocumentHeads,
  written: Stamp,
): Stamp | null {
  const writer = commitOfStamp(history, written);
  if (writer === null) return null;
  return newestEditStamp(history, document, (typed) => !history.inPast(typed, writer));
}

/** Time of the newest text edit, of those that `counts` accepts. */
export function newestEditStamp(
  history: History,
  { last }: DocumentHeads,
  counts: (typed: TextOpId) => boolean = () => true,
): Stamp | null {
  const stamps = [...last.values()]
    .filter(counts)
    .map(({ log, seq, index }) =>
      stamp((history.record({ log, seq })?.hlc ?? 0n) + BigInt(index), log),
    );
  return stamps.sort().at(-1) ?? null;
}
