/**
 * Changes single worknodes without a scan: new and mv. A change is one commit of that worknode
 * alone; uncommitted edits of others stay as they are.
 */
import { TREE_DEPTH_MAX } from '../../core/limits.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { denied } from '../../repo/rights/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { checkRulesText } from './brokenRules.js';
import { checkFieldEdits } from '../fields/fieldLimits.js';
import { fieldOps, registerWriteOp } from '../fields/fieldOps.js';
import { whyUnsafePath, baseName, joinPath, parentPath, splitPath } from '../paths/names.js';
import { mayWriteLink } from '../write/unwrittenLinks.js';
import { statOf } from '../write/onDisk.js';
import { supportsFields } from '../text/renderFields.js';
import { currentBase, renderDocumentAtPath } from '../text/renderFile.js';
import { parseSavedFile } from '../text/parseFile.js';
import { deferDateQuoting, requireFieldSupport, replaceTextOps } from './setFields.js';
import { textOps } from '../text/textOps.js';
import { withQuotedDates } from '../text/quotedDate.js';
import { keysWithUnsupportedValues } from '../fields/unsupportedValues.js';
import { applyAssignments, parseAssignment, type Assignment } from '../fields/assignments.js';
import type { FieldEdits } from '../fields/field.js';
import type { Schema } from '../fields/schema.js';
import { refuseIgnoredOp } from '../fields/owned.js';
import { nodeAt, type CommitOutcome, type WorkCopy } from './workCopy.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { placeOps } from './placeOps.js';

/**
 * Commits a change: through the working copy, or through the consensus group for a strong commit.
 */
export interface ChangeCommitter<Done> {
  change(message: string | null, fill: (draft: OpSink) => void): Done | Promise<Done>;
}

/** A working copy without its commit methods, for changes that somebody else commits. */
export type WorkCopyWithoutCommit = Omit<WorkCopy, 'commit' | 'change'>;

export interface CreateWorknodeRequest {
  readonly path: string;
  readonly folder: boolean;
  readonly type: string | null;
  /** `K=V` each. */
  readonly assignments: readonly string[];
  readonly body: string;
  readonly message: string | null;
  /** True if the user has let a secret in. */
  readonly takesSecrets?: boolean;
}

/** Throws `exists`, `secret`, or `invalid` for an impossible name or value. */
export async function createWorknode(
  work: WorkCopyWithoutCommit,
  made: CreateWorknodeRequest,
  by: ChangeCommitter<CommitOutcome>,
): Promise<CommitOutcome> {
  return by.change(made.message, fillForNewWorknode(work, made));
}

/** Returns the function that adds the worknode to a draft. Both throw as `createWorknode` does. */
export function fillForNewWorknode(
  work: WorkCopyWithoutCommit,
  made: CreateWorknodeRequest,
): (draft: OpSink) => void {
  refuseUnsafePath(made.path);
  if (made.assignments.length > 0) requireFieldSupport(made.path);
  return (draft) => {
    const { replica } = work;
    draft.takesSecrets = made.takesSecrets;
    if (replica.view.entry(made.path) !== null || work.dir.stat(made.path) !== null)
      throw existsAlreadyError(made.path);
    const parent = foldersFor(work, draft, parentPath(made.path));
    const node = draft.create(parent, baseName(made.path), made.folder ? 'folder' : 'file');
    const { body, quoted, assigned, edits } = initialContent(work.schema(), made);
    // A strong commit writes the text only if the user gave one. Quotes around dates can follow in
    // an ordinary commit.
    const isLater =
      body === '' && quoted !== '' && deferDateQuoting(work, draft, node, assigned, edits);
    const text = isLater ? body : quoted;
    if (text !== '' && draft.whole) {
      draft.add(registerWriteOp(replica, node, BODY_FIELD_PATH, text, undefined));
    } else if (text !== '') {
      for (const op of textOps(replica, node, [], [[0, text]])) draft.add(op);
    }
    for (const op of fieldOps(replica, node, new Map(), edits)) draft.add(op);
  };
}

export function existsAlreadyError(path: string): WnError {
  return new WnError('exists', `${path} exists already`, {
    safe: 'nothing was changed',
    hint: say`edit it, or set a field: ${wn('set', [asTyped('PATH'), 'K=V'])}`,
  });
}

/** A new file's fields, and its text without and with the quotes that dates need. Throws `invalid`. */
export function initialContent(
  schema: Schema,
  made: CreateWorknodeRequest,
): {
  readonly body: string;
  readonly quoted: string;
  readonly assigned: readonly Assignment[];
  readonly edits: FieldEdits;
} {
  const body = made.body === '' ? '' : withFinalNewline(made.body);
  if (made.assignments.length > 0) keysWithUnsupportedValues(made.path, body);
  const defaults = schema.defaultsOf(made.path, made.type);
  const assigned = made.assignments.map(parseAssignment);
  const { set, unset } = applyAssignments(assigned, new Map(), schema, made.path, made.type);
  const kept = [...defaults].filter(([key]) => !unset.has(key));
  const edits = { set: new Map([...kept, ...set]), unset: new Set<string>() };
  checkFieldEdits(made.path, edits);
  if (!made.folder) checkRulesText(made.path, body);
  return { body, quoted: withQuotedDates(body, assigned, edits), assigned, edits };
}

function refuseUnsafePath(path: string): void {
  const why = whyUnsafePath(path);
  if (why !== null)
    throw new WnError('invalid', `${path}: ${why}`, { hint: 'choose another name' });
}

/** Returns the folder at a path and creates missing ones. */
export function foldersFor(work: WorkCopyWithoutCommit, draft: OpSink, path: string): NodeId {
  if (path === '') return work.replica.root;
  const entry = work.replica.view.entry(path);
  if (entry?.type === 'folder') return entry.node;
  if (entry !== null) {
    throw new WnError('exists', `${path} is a file`, {
      safe: 'nothing was changed',
      hint: 'choose another folder',
    });
  }
  return draft.create(foldersFor(work, draft, parentPath(path)), baseName(path), 'folder');
}

export interface MoveRequest {
  /** Several need a folder as `to`, and different names. */
  readonly from: string | readonly string[];
  readonly to: string;
  readonly message: string | null;
  /** True if the user has let a secret in. */
  readonly takesSecrets?: boolean;
}

/** Throws `not_found`, `exists`, `invalid`, or `secret` for a new name such as `.env`. */
export async function moveWorknode(
  work: WorkCopyWithoutCommit,
  { from, to, message, takesSecrets }: MoveRequest,
  by: ChangeCommitter<CommitOutcome>,
): Promise<CommitOutcome> {
  return by.change(message, (draft) => {
    draft.takesSecrets = takesSecrets;
    for (const each of [from].flat()) addMove(work, draft, each, to);
  });
}

/** If `to` is another folder, the move goes into it. */
function pathAfterMove({ view }: Replica, from: string, to: string): string {
  const target = view.entry(to);
  const isInto = to === '' || (target?.type === 'folder' && target.node !== view.entry(from)?.node);
  return isInto ? joinPath(to, baseName(from)) : to;
}

function addMove(work: WorkCopyWithoutCommit, draft: OpSink, from: string, to: string): void {
  const { view, root } = work.replica;
  if (draft.whole) {
    throw new WnError('invalid', 'a strong commit can’t record moves', {
      safe: 'nothing was moved',
      hint: say`the group needn’t decide it: ${wn('mv', [asTyped('FROM'), asTyped('TO')])}`,
    });
  }
  const node = nodeAt(work.replica, from);
  const target = to === '' ? null : view.entry(to);
  if (target?.type === 'folder' && target.node !== node) refuseMissingFolder(work, target);
  const path = pathAfterMove(work.replica, from, to);
  refuseUnsafePath(path);
  const taken = view.entry(path);
  if (node === root || `${path}/`.startsWith(`${from}/`)) {
    throw new WnError(
      'invalid',
      `${from === '' ? 'the workspace' : from} can’t be moved into itself`,
      { safe: 'nothing was changed' },
    );
  }
  if (
    (taken !== null && taken.node !== node) ||
    (taken === null && work.dir.stat(path) !== null && !sameFile(work, from, path))
  ) {
    throw new WnError('exists', `${path} exists already`, { safe: 'nothing was changed' });
  }
  refuseEscapingLink(work, from, path);
  refuseDeepMove(work.replica, from, path);
  const parent = foldersFor(work, draft, parentPath(path));
  const united = view.entry(from)?.united ?? [];
  for (const op of placeOps(work.replica, united, parent, baseName(path))) draft.add(op);
  for (const each of united) {
    refuseMoveOut(work.replica, each, from);
    for (const op of opsForNewExtension(work, draft, each, from, path)) {
      refuseIgnoredOp(work.replica, op, releaseHint(from, op));
      draft.add(op);
    }
  }
}

/** No device would write a file that a move of its folder has put too deep. */
function refuseDeepMove({ view }: Replica, from: string, to: string): void {
  if (splitPath(to).length <= splitPath(from).length) return;
  const visit = (folder: string): void => {
    for (const entry of view.children(folder) ?? []) {
      const path = to + entry.path.slice(from.length);
      if (splitPath(path).length > TREE_DEPTH_MAX) {
        throw new WnError('invalid', `${path} would lie over ${TREE_DEPTH_MAX} folders deep`, {
          safe: 'nothing was moved',
          hint: 'choose a higher folder',
        });
      }
      if (entry.type === 'folder') visit(entry.path);
    }
  };
  visit(from);
}

/** The hint for a move that would write a field that the strong log owns. */
function releaseHint(path: string, op: Op): UserText {
  const [name] = op.op === 'field' ? op.path : [];
  const field = typeof name === 'string' ? name : 'body';
  return safeAndNext(
    'nothing was moved',
    say`the move changes that field, so first release it: ${wn('strong release', [workspacePath(path), field])}`,
  );
}

/**
 * Operations that keep a file's content when a new ending changes whether the file has fields.
 * Fields that no longer show become text; text that now shows as fields sets them.
 */
function opsForNewExtension(
  work: WorkCopyWithoutCommit,
  draft: OpSink,
  node: NodeId,
  from: string,
  to: string,
): readonly Op[] {
  const { replica } = work;
  const content = replica.view.content(node);
  if (content.kind !== 'text' || supportsFields(from) === supportsFields(to)) return [];
  const { text: docText } = content;
  const { fields } = currentBase(replica, node);
  const { text } = renderDocumentAtPath(docText, from, fields);
  const read = parseSavedFile(to, renderDocumentAtPath(docText, to, fields), text, work.schema());
  checkFieldEdits(to, read.fields, { states: replica.view.record(node).fields, seen: fields });
  const changes = fieldOps(replica, node, fields, read.fields);
  return [...replaceTextOps(work, draft, node, read.docText), ...changes];
}

/**
 * Refuses a move out of a folder in which this device may not delete. The right is checked by the
 * folder's creation chain, not its current path: paths depend on moves, and moves on rights.
 */
function refuseMoveOut(replica: Replica, node: NodeId, from: string): void {
  const { authority, device, view, ports } = replica;
  const { placed } = view.record(node);
  if (placed === null || authority.mayDeleteIn(placed.parent, device, ports.clock.wallMs())) return;
  throw denied(`this device may not move ${from} out of its folder`, replica);
}

/**
 * Refuses to move into a folder that the user has moved or deleted on disk, though the workspace
 * still has it.
 */
function refuseMissingFolder(
  { replica, dir }: WorkCopyWithoutCommit,
  { path, node }: ViewEntry,
): void {
  if (new OmittedFolders(replica).hasNode(node)) return;
  // In a batch, the folder may not be written to disk yet.
  if (statOf(dir, path)?.kind === 'folder' || replica.index.isOutdated(node)) return;
  throw new WnError('exists', `${path} was moved or deleted on disk, which isn’t committed yet`, {
    safe: 'nothing was moved',
    hint: say`commit that first: ${wn('commit')}`,
  });
}

/**
 * Refuses a move after which a link would lead out of the workspace, since this copy wouldn't write that
 * link.
 */
function refuseEscapingLink(
  { replica: { view }, dir }: WorkCopyWithoutCommit,
  from: string,
  to: string,
): void {
  const top = view.entry(from);
  for (const { path, node, type } of [...(top === null ? [] : [top]), ...view.walk(from)]) {
    const content = type === 'symlink' ? view.content(node) : null;
    if (content?.kind !== 'link' || !mayWriteLink(dir, path, content.target)) continue;
    if (mayWriteLink(dir, `${to}${path.slice(from.length)}`, content.target)) continue;
    throw new WnError('invalid', `${path} is a link that would lead out of the workspace there`, {
      safe: 'nothing was moved',
      hint: 'change the link or take it away, commit that, and move again',
    });
  }
}

/** Whether two paths differ only in case, on a file system that ignores case. */
function sameFile(work: WorkCopyWithoutCommit, a: string, b: string): boolean {
  return work.dir.traits.caseInsensitive && a.toLowerCase() === b.toLowerCase();
}

/** Deletes the worknode at a path and everything in it, from the inside out. */
export function deleteOps({ view }: Replica, path: string): readonly Op[] {
  const entry = view.entry(path);
  const below: ViewEntry[] = entry?.type === 'folder' ? [...view.walk(path)] : [];
  const all = [...below.reverse(), ...(entry === null ? [] : [entry])];
  return all.flatMap(({ united }) => united.map((node): Op => ({ op: 'delete', node })));
}
