/**
 * Replaces the text below a file's front matter, as an edit of the version that its author saw.
 * Everything that has changed since is merged with the edit, as when a file is saved on disk.
 */
import { orNull, WnError, safeAndNext } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { checkRulesText } from './brokenRules.js';
import { checkFieldEdits } from '../fields/fieldLimits.js';
import { fieldOps } from '../fields/fieldOps.js';
import { addOpsUnlessOwned } from '../fields/owned.js';
import { unpackBase, type BaseVersion } from '../snapshot/entry.js';
import { parseSavedFile } from '../text/parseFile.js';
import { bodyText } from '../text/readFile.js';
import { renderDocumentAtPath, textAt, strongTextAt } from '../text/renderFile.js';
import { markedAsDeclared } from '../text/textOps.js';
import type { ChangeCommitter, WorkCopyWithoutCommit } from './edit.js';
import { replaceTextOps } from './setFields.js';
import type { OpSink } from '../../repo/draft.js';

const EDIT_STRONGLY = safeAndNext(
  'nothing was changed',
  say`edit the file, and commit it with: ${wn('commit', { strong: true })}`,
);

export interface BodyEdit {
  readonly entry: ViewEntry;
  readonly base: BaseVersion;
  readonly body: string;
  readonly message: string | null;
  /** True if `body` has its own front matter, which then replaces that of `base`. */
  readonly isWholeFile?: boolean;
}

export function editBody<Done>(
  work: WorkCopyWithoutCommit,
  edit: BodyEdit,
  by: ChangeCommitter<Done>,
): Done | Promise<Done> {
  return by.change(edit.message, (draft) => addBodyEdit(work, draft, edit));
}

export function addBodyEdit(
  work: WorkCopyWithoutCommit,
  draft: OpSink,
  { entry: { node, path }, base, body, isWholeFile = false }: Omit<BodyEdit, 'message'>,
): void {
  const { replica } = work;
  const docText = textAt(replica, node, base.heads);
  const projection = renderDocumentAtPath(docText, path, base.fields);
  const { text } = projection;
  const front = isWholeFile ? '' : text.slice(0, text.length - bodyText(path, text).length);
  const read = parseSavedFile(path, projection, front + body, work.schema());
  checkFieldEdits(path, read.fields, {
    states: replica.view.record(node).fields,
    seen: base.fields,
  });
  // Nothing merges into a strong commit's text, and the group's decision is final.
  if (draft.whole) checkRulesText(path, read.docText);
  const retyped = replaceTextOps(work, draft, node, read.docText, base.heads);
  const changed = fieldOps(replica, node, base.fields, read.fields);
  const ops = [...markedAsDeclared(work.schemaInForce(), path, retyped), ...changed];
  addOpsUnlessOwned(draft, replica, ops, EDIT_STRONGLY);
}

/** Unpacks a base version that a client sent. Throws `invalid` if this copy doesn't have it. */
export function unpackKnownBase(replica: Replica, node: NodeId, packed: Uint8Array): BaseVersion {
  const base = orNull(() => unpackBase(packed));
  const isKnown =
    base?.heads.every(({ log, seq }) => seq <= (replica.history.log(log)?.folded ?? -1)) === true ||
    (base !== null && strongTextAt(replica, node, base.heads) !== null);
  if (base !== null && isKnown) return base;
  throw new WnError('invalid', 'this copy doesn’t know the version that was edited', {
    safe: 'nothing was changed',
    hint: 'open the file again, and repeat the edit',
  });
}
