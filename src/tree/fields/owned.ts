/**
 * Handles fields and contents that the strong log owns. Ordinary commits may not record edits of
 * them, since such edits have no effect. `overruled.ts` lists such edits by other devices.
 * `strongDraft.ts` makes strong commits.
 */
import { WnError } from '../../core/errors.js';
import { type FieldPath, type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import { isCreatedOrOwnedByStrongLog, isOwned, type StrongNode } from '../../repo/fold/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../paths/lastPath.js';
import type { Schema } from './schema.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** Why writes to these paths would have no effect; null if they would have one. */
export function whyWriteIgnored(
  strong: StrongNode | null,
  written: readonly FieldPath[],
): string | null {
  const owned = strong === null ? undefined : written.find((path) => isOwned(strong, path));
  if (owned === undefined) return null;
  const what = typeof owned[0] === 'string' ? owned.join('.') : 'its content';
  return `only strong commits can change ${what}`;
}

/** A change that an ordinary commit leaves out. */
export interface StrongNeed {
  readonly path: string;
  readonly message: string;
  /** The fields that `wn strong release` can give back. */
  readonly owned?: readonly string[];
}

const PATHS_IN_HINT_MAX = 10;

/** The hint names the files, since a strong commit of all changes would bind the others, too. */
export function withStrongCommitHints(needs: readonly StrongNeed[]): readonly HeldPath[] {
  return needs.map(({ path, message, owned }) => {
    const paths = needs.length > PATHS_IN_HINT_MAX ? [path] : needs.map((each) => each.path);
    const commit = say`commit that with: ${wn('commit', { strong: true }, paths.map(workspacePath))}`;
    const repair = owned === undefined ? commit : say`${commit}; ${releaseHint(path, owned)}`;
    return heldPath('needs_strong', path, { message, repair });
  });
}

/** Why an ordinary commit leaves out a file with these edits; null if it doesn't. */
export function whyEditNeedsStrong(
  strong: StrongNode | null,
  path: string,
  written: readonly FieldPath[],
  /** Null for a new file, which may set the fields that `wn.yaml` reserves. */
  schema: Schema | null,
): StrongNeed | null {
  const names = written.map(([name]) => name);
  const declared = schema && firstStrongOnlyField(schema, path, names);
  const why = whyWriteIgnored(strong, written);
  if (declared !== null) return { path, message: why ?? `wn.yaml wants ${declared} strong` };
  if (why === null) return null;
  const owned = written.filter((field) => isOwned(strong, field));
  return { path, message: why, owned: releaseNamesOf(owned) };
}

/** The names that `wn strong release` takes. All of a file's attributes go by the name `body`. */
export function releaseNamesOf(fields: readonly FieldPath[]): readonly string[] {
  return [
    ...new Set(fields.map((path) => (typeof path[0] === 'string' ? path.join('.') : 'body'))),
  ];
}

export function releaseHint(path: string, names: readonly string[]): UserText {
  const [first = 'body', ...more] = names;
  return say`to allow ordinary commits again: ${wn('strong release', [workspacePath(path), first, ...more])}`;
}

/** The first of these fields that `wn.yaml` reserves for strong commits; null if there is none. */
export function firstStrongOnlyField(
  schema: Schema,
  path: string,
  names: readonly (string | number | undefined)[],
): string | null {
  const keys = names.filter((name) => typeof name === 'string');
  return keys.find((key) => schema.fieldOf(path, null, key)?.strong === true) ?? null;
}

/** Why a delete would have no effect; null if it would have one. */
export function whyDeleteIgnored(strong: StrongNode | null): string | null {
  if (strong === null || !isCreatedOrOwnedByStrongLog(strong)) return null;
  return 'only a strong commit can delete it';
}

/** Why an operation would have no effect in an ordinary commit; null if it would have one. */
export function whyOpIgnored({ view }: Replica, op: Op): string | null {
  if (op.op === 'delete') return whyDeleteIgnored(view.record(op.node).strong);
  if (op.op === 'field') return whyWriteIgnored(view.record(op.node).strong, [op.path]);
  return op.op === 'text' ? whyWriteIgnored(view.record(op.node).strong, [BODY_FIELD_PATH]) : null;
}

/** Refuses an operation that would have no effect. Throws `conflict`. */
export function refuseIgnoredOp(replica: Replica, op: Op, hint: UserText): void {
  const why = whyOpIgnored(replica, op);
  if (why === null || !('node' in op)) return;
  throw new WnError('conflict', `${lastKnownPath(replica.view, op.node)}: ${why}`, { hint });
}

/** Adds operations to a draft. Throws `conflict` if one would have no effect. */
export function addOpsUnlessOwned(
  draft: OpSink,
  replica: Replica,
  ops: readonly Op[],
  hint: UserText,
): void {
  for (const op of ops) {
    if (!draft.whole && draft.isForGroup?.(op) !== true) refuseIgnoredOp(replica, op, hint);
    draft.add(op);
  }
}
