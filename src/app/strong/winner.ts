/** Says who has won a race. */
import type { WnError } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, type NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { LostSaveError, type LostFile } from '../../tree/commit/lostRace.js';
import { authorText, deviceAndMember } from '../results/authorship.js';
import { byReader, say } from '../../core/phrase.js';
import { relativeTimeText } from '../../core/text/localTime.js';

/** `index` is the winner's entry in the strong log. */
export function lostSaveError(replica: Replica, file: LostFile, index: number): WnError {
  const { what, details } = lossTo(replica, file.node, index);
  return new LostSaveError(replica, file, say`${file.path}: ${what}`, { details });
}

/** Names the winner, for an error's message and for its JSON. */
export function lossTo(replica: Replica, node: NodeId, index: number) {
  const { author, timeMs } = replica.strong.history.commit(index);
  const [owner, ownerName] = [showDevice(author), replica.authority.deviceOf(author).name];
  const time = showWallTime(timeMs);
  const ago = relativeTimeText(timeMs, replica.ports.clock.wallMs());
  const isDeleted = replica.view.record(node).strong?.deleted === true;
  const what = isDeleted ? 'it was deleted' : 'the group accepted another write first';
  return {
    what: say`${what}: ${authorText(deviceAndMember(replica, author))}, ${byReader({ plain: ago, piped: time })}`,
    details: { reason: isDeleted ? 'deleted' : 'owned', owner, ownerName, index, time },
  };
}
