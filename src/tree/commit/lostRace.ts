/**
 * The errors of a strong commit whose plan meets somebody else's change. For uncommitted changes,
 * `../conflicts/disputes.ts` has the way out. `../conflicts/reopenEdits.ts` leads saved edits there.
 */
import { WnError, type WnErrorOptions } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import { renderNode } from '../text/renderFile.js';

export const LOST_A_RACE = 'your change has lost a race';

export function toDecideAt(path: string): UserText {
  return say`to choose: ${wn('conflicts', [workspacePath(path)])}`;
}

export interface LostFile {
  readonly node: NodeId;
  readonly path: string;
  /** The ordinary commits that have the edit already, oldest first. */
  readonly saves?: readonly CommitRef[];
}

/**
 * A changed file lacks changes that are in the view by now. A strong commit replaces the whole file, so
 * it would revert them. The caller merges and plans again, so users see this only if that has failed.
 */
export class UnmergedFileError extends WnError {
  constructor(replica: Replica, { node, path }: LostFile) {
    const isHere = renderNode(replica, node, path) !== null;
    const why = isHere ? 'wn can’t write it to the file now' : 'isn’t here yet';
    super('conflict', `${path}: somebody else’s version was accepted, but ${why}`, {
      safe: 'nothing was changed',
      hint: isHere
        ? say`to see why: ${wn('status', [workspacePath(path)])}`
        : say`fetch it with ${wn('sync')}, here or on the device that wrote it`,
    });
  }
}

/** An edit that a save has committed, or that has arrived from another device, too, has lost. */
export class LostSaveError extends WnError {
  constructor(
    replica: Replica,
    readonly file: LostFile,
    message: UserText,
    options: WnErrorOptions = {},
  ) {
    const hint = lostSaveChoices(replica, file);
    super('conflict', message, { ...options, safe: 'nothing was changed', hint });
  }
}

/** For a saved file that somebody has deleted since with an ordinary commit. */
export function deletedMeanwhileError(replica: Replica, file: LostFile): WnError {
  return new LostSaveError(replica, file, `${file.path}: it was deleted after you saved it`, {
    details: { reason: 'deleted' },
  });
}

function lostSaveChoices(replica: Replica, file: LostFile): UserText {
  const { mine, theirs } = choicesOf(replica, file);
  return say`to keep yours: ${mine}; to take theirs: ${theirs}`;
}

function choicesOf(replica: Replica, file: LostFile): Record<'mine' | 'theirs', UserText> {
  const { view, history } = replica;
  const path = workspacePath(file.path);
  const mine = wn('conflicts', [path], { resolve: 'mine', strong: true });
  const last = file.saves?.at(-1);
  if (view.entry(file.path) === null && last !== undefined) {
    const at = showId(history.record(last)?.id ?? '').slice(0, 10);
    return { mine: wn('restore', [path], { at, strong: true }), theirs: wn('commit', [path]) };
  }
  // The winner's new file has taken the name.
  const shownAt = view.pathOf(file.node) ?? file.path;
  if (shownAt !== file.path) return { mine, theirs: wn('rm', [workspacePath(shownAt)]) };
  // An overruled save is listed as a conflict, which only the group can end.
  const overruled = last === undefined ? [] : [...fieldsWithIgnoredWrites(replica, file.node)];
  if (overruled.length === 0) return { mine, theirs: wn('restore', [path], { discard: true }) };
  const [name] = overruled.length === 1 ? (overruled[0]?.path ?? []) : [];
  const field = typeof name === 'string' ? name : undefined;
  return { mine, theirs: wn('conflicts', [path], { field, resolve: 'theirs', strong: true }) };
}
