/** The errors of a strong commit that has lost a race. Each names one command for each choice. */
import { WnError, type WnErrorOptions } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, showId, type NodeId } from '../../core/model/ids.js';
import { pathAsShellArgument, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import { parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { renderNode } from '../text/renderFile.js';
import { isUpToDate } from '../write/upToDate.js';

export interface LostFile {
  readonly node: NodeId;
  readonly path: string;
  /** The ordinary commits that have the edit already, oldest first. */
  readonly saves?: readonly CommitRef[];
}

/** Its hint has paths from the workspace's top, until `inFolder` says where the user is. */
export class LostRaceError extends WnError {
  readonly file: LostFile;
  readonly #hintIn: (folder: string, mine?: string) => string;

  constructor(replica: Replica, file: LostFile, message: string, options: WnErrorOptions = {}) {
    const hintIn = (folder: string, mine?: string): string =>
      `nothing was changed; ${lostRaceChoices(replica, file, folder, mine)}`;
    super('conflict', message, { ...options, hint: hintIn('') });
    this.file = file;
    this.#hintIn = hintIn;
  }

  /** The same error, with commands that work in a folder of the workspace. `mine` replaces the first choice. */
  inFolder(folder: string, mine?: string): WnError {
    const { code, message, details, cause } = this;
    return new WnError(code, message, { hint: this.#hintIn(folder, mine), details, cause });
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
  const yours = `to keep yours: wn commit --strong --force ${pathAsShellArgument(path)}`;
  if (renderNode(replica, node, path) === null) {
    throw new WnError(
      'conflict',
      `${path}: somebody else’s version was accepted, but isn’t here yet`,
      {
        hint: `nothing was changed; fetch it with wn sync, here or on the device that wrote it; ${yours}`,
      },
    );
  }
  const message = `${path}: somebody else’s version was accepted, and wn can’t merge yours with it`;
  throw new LostRaceError(replica, entry, message);
}

/** The paths in the commands are relative to `folder`. */
export function lostRaceChoices(
  replica: Replica,
  file: LostFile,
  folder = '',
  mine?: string,
): string {
  const [command, theirs] = choicesOf(replica, file, folder);
  return `${mine ?? `to keep yours: ${command}`}; to take theirs: ${theirs}`;
}

function choicesOf(
  replica: Replica,
  file: LostFile,
  folder: string,
): readonly [mine: string, theirs: string] {
  const { view, history } = replica;
  const argumentFor = (target: string): string => pathAsShellArgument(pathFrom(folder, target));
  const path = argumentFor(file.path);
  const force = `wn commit --strong --force ${path}`;
  const last = file.saves?.at(-1);
  if (view.entry(file.path) === null) {
    if (last === undefined) return [force, `rm ${path}`];
    const save = showId(history.record(last)?.id ?? '').slice(0, 10);
    return [`wn restore ${path} --at ${save} --strong`, `wn commit ${path}`];
  }
  // The winner's new file has taken the name.
  const shownAt = view.pathOf(file.node) ?? file.path;
  if (shownAt !== file.path) return [force, `wn rm ${argumentFor(shownAt)}`];
  // An overruled save is listed as a conflict, which only the group can end.
  const overruled = last === undefined ? [] : [...fieldsWithIgnoredWrites(replica, file.node)];
  if (overruled.length === 0) return [force, `wn restore ${path} --discard`];
  const [name] = overruled.length === 1 ? (overruled[0]?.path ?? []) : [];
  const field = typeof name === 'string' ? ` --field ${shellQuoteIfNeeded(name)}` : '';
  return [force, `wn conflicts ${path}${field} --resolve theirs --strong`];
}

function pathFrom(folder: string, path: string): string {
  if (folder === '') return path;
  if (path.startsWith(`${folder}/`)) return path.slice(folder.length + 1);
  return `../${pathFrom(parentPath(folder), path)}`;
}
