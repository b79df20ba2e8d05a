/** Tags and their moves, for `--json` and for people. */
import type { Advice } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { Tag, TagMove } from '../../repo/tags/api.js';
import { deviceNameOrShortKey, type DeviceIdAndName } from './authorship.js';
import { commitSummary } from './commit.js';
import { shortStateId } from '../../core/text/tagName.js';
import { recordOfMove, unfinishedTest } from '../../tree/follow/moveRecord.js';

export interface TagMoveResult extends DeviceIdAndName {
  /** The id of the tagged files. Null if the move deleted the tag. */
  readonly state: string | null;
  /** The commit that made the move. */
  readonly commit: string;
  readonly time: string;
  readonly msg: string | null;
  readonly level: 'local' | 'strong';
  /** The entry of the strong log that accepted the move. */
  readonly index?: number;
  /** Present for a build of `wn deploy` that hasn't passed: its job is running, has failed, or was killed. */
  readonly unfinished?: true;
}

export interface TagResult extends TagMoveResult {
  readonly name: string;
  /** Concurrent moves that lost. */
  readonly rivals: readonly TagMoveResult[];
}

export function tagMoveResult(
  replica: Replica,
  move: TagMove,
  isUnfinished = unfinishedTest(replica),
): TagMoveResult {
  const { state, ref, entry } = move;
  const { commit, device, deviceName, time, msg } = commitSummary(replica, ref);
  return {
    state: state && showId(state.id),
    commit,
    device,
    deviceName,
    time,
    msg,
    ...(entry === null ? { level: 'local' } : { level: 'strong', index: entry }),
    ...(isUnfinished(move, recordOfMove(replica, move)) && { unfinished: true }),
  };
}

export function tagResult(replica: Replica, tag: Tag): TagResult {
  const rivals = tag.rivals.map((move) => tagMoveResult(replica, move));
  return { name: tag.name, ...tagMoveResult(replica, tag), rivals };
}

/** Says which concurrent move lost, and how to settle it. Null if none did. */
export function rivalsAdvice({ name, state, rivals }: TagResult): readonly Advice[] {
  if (rivals.length === 0) return [];
  const lost = rivals.map((rival) => {
    const what = rival.state === null ? 'deleted it' : `moved it to ${shortStateId(rival.state)}`;
    return `${deviceNameOrShortKey(rival.device, rival.deviceName)} ${what}`;
  });
  const kept = shortStateId(state ?? '');
  const message = `the tag ${name} is at ${kept}, but ${lost.join(' and ')} at the same time`;
  const moveTo = (id: string): UserText => wn('tag', { force: true }, [name, id]);
  const other = rivals.find((rival) => rival.state !== null)?.state;
  const orOther = other ? say`; to take the other: ${moveTo(shortStateId(other))}` : '';
  return [{ message, repair: say`to keep it at ${kept}: ${moveTo(kept)}${orOther}` }];
}
