/** The errors of a strong commit that has lost a race. Each names one command for each choice. */
import { WnError } from '../../core/errors.js';
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import { showDevice, showId, type NodeId } from '../../core/model/ids.js';
import { pathAsShellArgument, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { CommitRef } from '../../repo/history/history.js';
import type { Replica } from '../../repo/replica.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';

export interface LostFile {
  readonly node: NodeId;
  readonly path: string;
  /** The ordinary commits that have the edit already, oldest first. */
  readonly saves?: readonly CommitRef[];
}

/** `index` is the winner's entry in the strong log. */
export function lostRaceError(replica: Replica, file: LostFile, index: number): WnError {
  const { author, timeMs } = replica.strong.history.commit(index);
  const [owner, ownerName] = [showDevice(author), replica.authority.deviceOf(author).name];
  const time = showTime(hlcFromMs(timeMs));
  const isDeleted = replica.view.record(file.node).strong?.deleted === true;
  const what = isDeleted ? 'it was deleted' : 'the group accepted another write first';
  return new WnError(
    'conflict',
    `${file.path}: ${what}: ${ownerName ?? owner.slice(-8)}, ${time}`,
    {
      hint: lostRaceHint(replica, file),
      details: { reason: isDeleted ? 'deleted' : 'owned', owner, ownerName, index, time },
    },
  );
}

/** For a new file whose path another device has taken through the group. */
export function nameTakenError(replica: Replica, file: LostFile): WnError {
  const [newest] = replica.strong.history.commits({ node: file.node });
  return lostRaceError(replica, file, newest?.index ?? replica.strong.index);
}

/** For a saved file that somebody has deleted since with an ordinary commit. */
export function deletedMeanwhileError(replica: Replica, file: LostFile): WnError {
  return new WnError('conflict', `${file.path}: it was deleted after you saved it`, {
    hint: lostRaceHint(replica, file),
    details: { reason: 'deleted' },
  });
}

export function lostRaceHint(replica: Replica, file: LostFile): string {
  return `nothing was changed; ${lostRaceChoices(replica, file)}`;
}

export function lostRaceChoices(replica: Replica, file: LostFile): string {
  const [mine, theirs] = choicesOf(replica, file);
  return `to keep yours: ${mine}; to take theirs: ${theirs}`;
}

function choicesOf(replica: Replica, file: LostFile): readonly [mine: string, theirs: string] {
  const { view, history } = replica;
  const path = pathAsShellArgument(file.path);
  const force = `wn commit --strong --force ${path}`;
  const last = file.saves?.at(-1);
  if (view.entry(file.path) === null) {
    if (last === undefined) return [force, `rm ${path}`];
    const save = showId(history.record(last)?.id ?? '').slice(0, 10);
    return [`wn restore ${path} --at ${save} --strong`, `wn commit ${path}`];
  }
  // The winner's new file has taken the name.
  const shownAt = view.pathOf(file.node) ?? file.path;
  if (shownAt !== file.path) return [force, `wn rm ${pathAsShellArgument(shownAt)}`];
  // An overruled save is listed as a conflict, which only the group can end.
  const overruled = last === undefined ? [] : [...fieldsWithIgnoredWrites(replica, file.node)];
  if (overruled.length === 0) return [force, `wn restore ${path} --discard`];
  const [name] = overruled.length === 1 ? (overruled[0]?.path ?? []) : [];
  const field = typeof name === 'string' ? ` --field ${shellQuoteIfNeeded(name)}` : '';
  return [force, `wn conflicts ${path}${field} --resolve theirs --strong`];
}
