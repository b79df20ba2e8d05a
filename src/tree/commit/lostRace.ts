/** The errors of a strong commit that has lost a race. Each names one command for each choice. */
import { WnError, type WnErrorOptions } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, showId, type NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { renderNode } from '../text/renderFile.js';
import { isUpToDate } from '../write/upToDate.js';

export interface LostFile {
  readonly node: NodeId;
  readonly path: string;
  /** The ordinary commits that have the edit already, oldest first. */
  readonly saves?: readonly CommitRef[];
}

interface Choices {
  readonly mine: UserText;
  readonly theirs: UserText;
}

export class LostRaceError extends WnError {
  readonly file: LostFile;
  readonly #choices: (mine?: string) => UserText;

  constructor(
    replica: Replica,
    file: LostFile,
    message: string,
    options: WnErrorOptions = {},
    choices = (mine?: string): UserText => lostRaceChoices(replica, file, mine),
  ) {
    super('conflict', message, { ...options, safe: 'nothing was changed', hint: choices() });
    this.file = file;
    this.#choices = choices;
  }

  /** The same error, with `mine` in place of the advice to keep the user's version. */
  withAdvice(mine: string | undefined): WnError {
    const { code, message, details, cause } = this;
    const hint = this.#choices(mine);
    return new WnError(code, message, { safe: 'nothing was changed', hint, details, cause });
  }
}

/** `index` is the winner's entry in the strong log. */
export function lostRaceError(replica: Replica, file: LostFile, index: number): WnError {
  const { author, timeMs } = replica.strong.history.commit(index);
  const [owner, ownerName] = [showDevice(author), replica.authority.deviceOf(author).name];
  const time = showWallTime(timeMs);
  const isDeleted = replica.view.record(file.node).strong?.deleted === true;
  const what = isDeleted ? 'it was deleted' : 'the group accepted another write first';
  const message = `${file.path}: ${what}: ${ownerName ?? owner.slice(-8)}, ${time}`;
  return new LostRaceError(replica, file, message, {
    details: { reason: isDeleted ? 'deleted' : 'owned', owner, ownerName, index, time },
  });
}

/** For a file that the newest decision about its worknode has made or deleted. */
export function lostToNewestError(replica: Replica, file: LostFile): WnError {
  const [newest] = replica.strong.history.commits({ node: file.node });
  return lostRaceError(replica, file, newest?.index ?? replica.strong.index);
}

/** For a saved file that somebody has deleted since with an ordinary commit. */
export function deletedMeanwhileError(replica: Replica, file: LostFile): WnError {
  return new LostRaceError(replica, file, `${file.path}: it was deleted after you saved it`, {
    details: { reason: 'deleted' },
  });
}

/** For a deleted file with changes that never were on this disk. */
export function changedMeanwhileError(replica: Replica, file: LostFile): WnError {
  const message = `${file.path}: somebody else has changed it, and you deleted an earlier version`;
  return new LostRaceError(replica, file, message);
}

/**
 * Throws `conflict` if the file on disk lacks changes that are in the view by now. A strong commit
 * replaces the whole file, so it would revert those changes.
 */
export function refuseUnseen(replica: Replica, entry: TreeEntry): void {
  if (isUpToDate(replica, entry)) return;
  const { node, path } = entry;
  if (renderNode(replica, node, path) === null) {
    const choices = (): UserText =>
      say`fetch it with ${wn('sync')}, here or on the device that wrote it; to keep yours: ${forcedCommit(path)}`;
    const message = `${path}: somebody else’s version was accepted, but isn’t here yet`;
    throw new LostRaceError(replica, entry, message, {}, choices);
  }
  const message = `${path}: somebody else’s version was accepted, and wn can’t merge yours with it`;
  throw new LostRaceError(replica, entry, message);
}

export function lostRaceChoices(replica: Replica, file: LostFile, advice?: string): UserText {
  const { mine, theirs } = choicesOf(replica, file);
  return say`${advice ?? say`to keep yours: ${mine}`}; to take theirs: ${theirs}`;
}

function forcedCommit(path: string): UserText {
  return wn('commit', { strong: true, force: true }, [workspacePath(path)]);
}

function choicesOf(replica: Replica, file: LostFile): Choices {
  const { view, history } = replica;
  const [path, mine] = [workspacePath(file.path), forcedCommit(file.path)];
  const last = file.saves?.at(-1);
  if (view.entry(file.path) === null) {
    if (last === undefined) return { mine, theirs: say`rm ${path}` };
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
