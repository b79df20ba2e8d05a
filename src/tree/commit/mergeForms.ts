/**
 * Merges concurrent changes that were stored in different forms, which the fold keeps apart:
 *
 * - One side saved the file in another encoding, so it is stored as bytes.
 * - One side edited a value of the front matter as text, and the other side made a field of it.
 * - One side changed a field, and the other side renamed the file so that it shows no fields.
 * - Both sides edited a text that the group has released, which is stored as one value.
 *
 * The result is an ordinary commit, so that older programs get it, too. If several devices make
 * that commit, their changes are equal and merge without a conflict.
 */
import type { Signer } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { decodeText } from '../../core/text/textForm.js';
import type { Value } from '../../crdt/value.js';
import { commonFrontier, type CommitRef, type Frontier } from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  hasContentConflict,
  isFileWithoutStrongState,
  resolveContentOps,
} from '../text/contentSides.js';
import { equalFieldsOrUnset } from '../fields/field.js';
import { fieldOps, registerOverwriteOp } from '../fields/fieldOps.js';
import type { Schema } from '../fields/schema.js';
import { wholeContentValue } from '../scan/readContent.js';
import { mergeBytes } from '../text/mergeBytes.js';
import { parseSavedFile } from '../text/parseFile.js';
import {
  currentBase,
  fieldShown,
  fieldsShown,
  renderDocumentAtPath,
  renderNode,
} from '../text/renderFile.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import {
  hiddenFieldEdits,
  mayHideFieldEdits,
  type ConcurrentVersions,
} from './hiddenFieldEdits.js';
import { commitKeeping, type KeepingEdit } from './keepEdited.js';
import { replaceTextOps } from './setFields.js';
import { forEachInSteps } from '../../core/progress.js';
import { fromUtf8, utf8 } from '../../core/bytes.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { isOwned } from '../../repo/fold/api.js';

/** Commits the merges of all files that wait to be written. Call it under the writer lock. */
export async function commitFormMerges(
  input: WritePlanInput,
  signer: () => Promise<Signer>,
): Promise<void> {
  const edits = new Map<NodeId, KeepingEdit>();
  const { replica, state } = input;
  const dirty = state.entries.size === 0 ? [] : replica.dirtyNodes();
  await forEachInSteps(replica.progress, 'comparing', dirty, (node) => {
    const merge = formMergeOf(input, node);
    if (merge !== null) edits.set(node, merge);
  });
  return commitKeeping(replica, signer, 'merge concurrent changes', edits);
}

/**
 * Only changes that have just arrived count. So a copy that opens or clones stored history shows the
 * same files as the program that stored it.
 */
function formMergeOf(input: WritePlanInput, node: NodeId): KeepingEdit | null {
  const { replica, state } = input;
  const { view } = replica;
  if (state.pathOf(node) === null || view.record(node).touches.size < 2) return null;
  const [known, path] = [state.entryOf(node), view.pathOf(node)];
  if (known?.type !== 'file' || path === null) return null;
  const heads = replica.history.newestOf(view.record(node).touches);
  if (heads.length < 2 || !replica.author.may(['write'], [node])) return null;
  const isEncoded = view.attribute(node, ATTRIBUTE.encoded) === true;
  if (isEncoded && (view.content(node).kind !== 'text' || hasContentConflict(replica, node))) {
    return mergeOfEncodings(input, versionsAt(replica, node, path, heads));
  }
  if (hasRivalTexts(replica, node))
    return mergeOfWholeTexts(input, versionsAt(replica, node, path, heads));
  const hasArrived = (): boolean => known.path !== path || !isUpToDate(replica, known);
  if (!mayHideFieldEdits(replica, node, path, heads) || !hasArrived()) return null;
  return hiddenFieldEdits(replica, versionsAt(replica, node, path, heads));
}

function versionsAt(
  replica: Replica,
  node: NodeId,
  path: string,
  heads: readonly CommitRef[],
): ConcurrentVersions {
  const pasts = heads.map((head) => replica.history.frontierOf(head));
  const at = (frontier: Frontier): FoldedState => nodeAtFrontier(replica, node, frontier);
  return { node, path, base: at(commonFrontier(pasts)), sides: pasts.map(at) };
}

function hasRivalTexts({ view }: Replica, node: NodeId): boolean {
  const { fields, strong } = view.record(node);
  if (view.strongText(node) === null || isOwned(strong, BODY_FIELD_PATH)) return false;
  const { entries } = fieldState(fields, BODY_FIELD_PATH, register);
  const values = new Set(entries.map(({ value }) => value));
  return values.size > 1 && [...values].every((value) => typeof value === 'string');
}

/** Null if the texts don't merge, and their conflict stays. */
function mergeOfWholeTexts(
  { replica, schema }: WritePlanInput,
  { node, path, base, sides }: ConcurrentVersions,
): KeepingEdit | null {
  const texts = [base, ...sides].map(({ view }) => view.strongText(node));
  // An older conflict hides a text that no side shows. A merge of the sides would drop it.
  const { entries } = fieldState(replica.view.record(node).fields, BODY_FIELD_PATH, register);
  if (!entries.every(({ value }) => texts.includes(value as string, 1))) return null;
  const merged = mergeAll(
    path,
    schema,
    texts.map((text) => (text === null ? null : utf8(text))),
  );
  return merged && (() => [registerOverwriteOp(replica, node, BODY_FIELD_PATH, fromUtf8(merged))]);
}

/** Merges the later versions, with the first one as their base. Null if one is missing, or they conflict. */
function mergeAll(
  path: string,
  schema: Schema,
  [base, first, ...others]: readonly (Uint8Array | null)[],
): Uint8Array | null {
  return others.reduce(
    (earlier, later) =>
      base && earlier && later ? mergeBytes(path, schema, { base, earlier, later }) : null,
    first ?? null,
  );
}

/** Null if there is nothing to merge, or if the contents don't merge and their conflict stays. */
function mergeOfEncodings(
  { replica, schema }: WritePlanInput,
  { node, path, base, sides }: ConcurrentVersions,
): KeepingEdit | null {
  const isListed = hasContentConflict(replica, node);
  // Bytes also hide a field that the other side changed, which is no conflict of contents.
  const hasNewFields = (side: FoldedState): boolean =>
    side.view.content(node).kind === 'text' &&
    [...fieldsShown(side, node)].some(
      ([key, field]) => !equalFieldsOrUnset(field, fieldShown(base, node, key)),
    );
  if (!isFileWithoutStrongState(replica, node) || !(isListed || sides.some(hasNewFields)))
    return null;
  const files = [base, ...sides].map((version) => {
    const file = renderNode(version, node, path);
    return file?.type === 'file' ? file.read() : null;
  });
  const bytes = mergeAll(path, schema, files);
  const { fields, form } = currentBase(replica, node);
  const docText = replica.view.text(node);
  const shown = renderDocumentAtPath(docText, path, fields);
  if (bytes === null) {
    // Written into the text, the fields are an edit that the bytes hide, and so a conflict.
    return isListed ? null : (draft) => replaceTextOps({ replica }, draft, node, shown.text);
  }
  const decoded = decodeText(bytes);
  return async (draft) => {
    if (!decoded.ok) {
      return resolveContentOps(replica, node, (await wholeContentValue(replica, bytes)) as Value);
    }
    const read = parseSavedFile(path, shown, decoded.text, schema);
    const changed = (['eol', 'bom'] as const).filter((part) => decoded[part] !== form[part]);
    return [
      ...resolveContentOps(replica, node, read.docText),
      ...changed.map((part) =>
        registerOverwriteOp(replica, node, [ATTRIBUTE[part]], decoded[part]),
      ),
      ...replaceTextOps({ replica }, draft, node, read.docText),
      ...fieldOps(replica, node, fields, read.fields),
    ];
  };
}
