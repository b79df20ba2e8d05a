/**
 * Decides whether a save rewrites a large text, as an export or a run of a notebook does. Such a save is
 * stored as a whole version, because merging two of them would take minutes and list thousands of conflicts.
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { say } from '../../core/phrase.js';
import { isRewrite, REWRITTEN_LINES_MIN } from '../../crdt/diff/rewrite.js';
import type { Replica } from '../../repo/replica.js';
import { registerOverwriteOp } from '../fields/fieldOps.js';
import type { Schema } from '../fields/schema.js';
import { hasContentConflict, resolveContentOps } from './contentSides.js';
import { fileContentOf } from './readFile.js';
import { supportsFields } from './renderFields.js';
import { fieldsShown, textFormOf, textHeadsOf } from './renderFile.js';
import { runsToWhole, textOps } from './textOps.js';

interface KnownFile {
  readonly node: NodeId;
  readonly path: string;
}

/** Whether to store `text` as a whole version of a file that would otherwise merge as text. */
export function isStoredWhole(
  replica: Replica,
  schema: Schema,
  file: KnownFile,
  text: string,
): boolean {
  const { node, path } = file;
  if (!mayBeStoredWhole(replica, schema, file, text)) return false;
  if (!hasHadWholeText(replica, node) && replica.view.content(node).kind !== 'text') return false;
  const before = fileContentOf(replica, node, path)?.text;
  return before != null && isRewrite(before, text);
}

export function mayBeStoredWhole(
  replica: Replica,
  schema: Schema,
  { node, path }: KnownFile,
  text: string,
): boolean {
  if (text.length < REWRITTEN_LINES_MIN) return false;
  const isDeclared =
    schema.mergeOf(path) !== undefined || schema.isLog(path) || schema.mergesByLines(path);
  if (isDeclared || replica.view.record(node).strong !== null) return false;
  // A whole version shows neither fields nor the conflicts of lines.
  if (supportsFields(path) && (schema.typeOf(path) !== null || /^\s*---/.test(text))) return false;
  return replica.fold.documents.clashes(node).length === 0 && fieldsShown(replica, node).size === 0;
}

/** Ops that make a text of a whole version, so that it can show fields. None for any other content. */
export function wholeToTextOps(replica: Replica, { node, path }: KnownFile): readonly Op[] {
  const { view } = replica;
  if (!hasHadWholeText(replica, node) || view.content(node).kind === 'text') return [];
  const file = fileContentOf(replica, node, path);
  if (file?.text == null) return [];
  if (hasContentConflict(replica, node)) {
    throw new WnError(
      'conflict',
      `${path} has two versions, and can’t take a field until one is chosen`,
      {
        safe: 'nothing was changed',
        hint: say`to see both: ${wn('conflicts', [workspacePath(path)])}`,
      },
    );
  }
  return opsToText(replica, { node, path }, file.text);
}

/** Ops that give a file this document, and keep its line ends. They settle a conflict of its content. */
export function opsToText(
  replica: Replica,
  { node, path }: KnownFile,
  text: string,
): readonly Op[] {
  const { view } = replica;
  const runs = runsToWhole(view.text(node), text);
  const typed = textOps(replica, node, textHeadsOf(replica, node), runs);
  if (view.content(node).kind === 'text' && !hasContentConflict(replica, node)) return typed;
  const stored = textFormOf(replica, node);
  const form = fileContentOf(replica, node, path)?.form ?? stored;
  return [
    ...resolveContentOps(replica, node, text),
    ...(['eol', 'bom'] as const)
      .filter((part) => form[part] !== stored[part])
      .map((part) => registerOverwriteOp(replica, node, [ATTRIBUTE[part]], form[part])),
    ...typed,
  ];
}

/** Like `hasHadWholeText`, but also for a text that is always stored whole, such as a large JSON file. */
export function mayHaveWholeTexts(replica: Replica, node: NodeId): boolean {
  if (hasHadWholeText(replica, node)) return true;
  const path = replica.view.pathOf(node);
  return path !== null && fileContentOf(replica, node, path)?.text != null;
}

/** Whether a file has had a whole version that is text, after a rewrite or in another encoding. */
export function hasHadWholeText({ view }: Pick<Replica, 'view'>, node: NodeId): boolean {
  return view.attribute(node, ATTRIBUTE.encoded) === true;
}
