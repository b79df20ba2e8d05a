/** The errors of a strong commit that has lost a race. Each names one command for each choice. */
import type { WnError, WnErrorOptions } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, showId, type NodeId } from '../../core/model/ids.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { renderNode } from '../text/renderFile.js';
import { isUpToDate } from '../write/upToDate.js';
import {
  AT_TOP,
  pathArgument,
  StrongCommitError,
  strongCommitLine,
  tokenFlagOf,
  type FailedCommand,
} from './failedCommand.js';

export interface LostFile {
  readonly node: NodeId;
  readonly path: string;
  /** The ordinary commits that have the edit already, oldest first. */
  readonly saves?: readonly CommitRef[];
}

export class LostRaceError extends StrongCommitError {
  readonly file: LostFile;

  constructor(
    replica: Replica,
    file: LostFile,
    message: string,
    options: WnErrorOptions = {},
    choices = (command: FailedCommand): string => lostRaceChoices(replica, file, command),
  ) {
    super('conflict', message, choices, options);
    this.file = file;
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
    const choices = (command: FailedCommand): string =>
      `fetch it with wn sync, here or on the device that wrote it; to keep yours: ${forceCommand(path, command)}`;
    const message = `${path}: somebody else’s version was accepted, but isn’t here yet`;
    throw new LostRaceError(replica, entry, message, {}, choices);
  }
  const message = `${path}: somebody else’s version was accepted, and wn can’t merge yours with it`;
  throw new LostRaceError(replica, entry, message);
}

export function lostRaceChoices(replica: Replica, file: LostFile, command = AT_TOP): string {
  const [keep, theirs] = choicesOf(replica, file, command);
  return `${command.mine ?? `to keep yours: ${keep}`}; to take theirs: ${theirs}`;
}

function forceCommand(path: string, command: FailedCommand): string {
  return strongCommitLine(command, '--force', pathArgument(command, path));
}

function choicesOf(
  replica: Replica,
  file: LostFile,
  command: FailedCommand,
): readonly [mine: string, theirs: string] {
  const { view, history } = replica;
  const [path, token] = [pathArgument(command, file.path), tokenFlagOf(command)];
  const force = forceCommand(file.path, command);
  const last = file.saves?.at(-1);
  if (view.entry(file.path) === null) {
    if (last === undefined) return [force, `rm ${path}`];
    const save = showId(history.record(last)?.id ?? '').slice(0, 10);
    return [`wn restore ${path} --at ${save} --strong${token}`, `wn commit ${path}`];
  }
  // The winner's new file has taken the name.
  const shownAt = view.pathOf(file.node) ?? file.path;
  if (shownAt !== file.path) return [force, `wn rm ${pathArgument(command, shownAt)}`];
  // An overruled save is listed as a conflict, which only the group can end.
  const overruled = last === undefined ? [] : [...fieldsWithIgnoredWrites(replica, file.node)];
  if (overruled.length === 0) return [force, `wn restore ${path} --discard`];
  const [name] = overruled.length === 1 ? (overruled[0]?.path ?? []) : [];
  const field = typeof name === 'string' ? ` --field ${shellQuoteIfNeeded(name)}` : '';
  return [force, `wn conflicts ${path}${field} --resolve theirs --strong${token}`];
}
