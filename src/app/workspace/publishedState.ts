/** Builds a published state again, and the next one if a conflict holds some of its files back. */
import { WnError } from '../../core/errors.js';
import { showId, type LogId, type NodeId } from '../../core/model/ids.js';
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { FolderList } from '../../node/disk/publishedFolder.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import {
  currentStateOf,
  keyOfPath,
  momentOfParts,
  possiblyDifferingNodes,
  stateAtFrontier,
  stateAtMomentSync,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { movesOfTag, type TagMove } from '../../repo/tags/api.js';
import { recordOfMove } from '../../tree/follow/moveRecord.js';
import {
  filesOfState,
  nodesToHold,
  openDisputes,
  type DeliveredFiles,
} from '../../tree/hold/disputes.js';
import { hashOfFiles, listStateFiles, type StateFile } from './publishedFiles.js';

const LOST_STATE = 'the published state isn’t in the history any more';

interface StoredMoment {
  readonly frontier: readonly (readonly [LogId, number])[];
  readonly strongIndex: number;
}

/** Worknodes that went on while others were held. Oldest first. */
type LaterParts = readonly (StoredMoment & { readonly nodes: readonly NodeId[] })[];

/** Enough to build a state again while the check refuses the newer ones. */
export interface ShownState extends StoredMoment {
  readonly link: string;
  /** Of its files. */
  readonly hash: string;
  readonly later?: LaterParts | undefined;
  /** Only for a release with parts. */
  readonly parts?: readonly (StoredMoment & { readonly key: string })[] | undefined;
  /** Its name in `wn deploy`. */
  readonly build?: string | null | undefined;
  /** The id of the state that the followed tag named. */
  readonly tagged?: string | undefined;
}

/** A state that was published earlier, with its folder. Null stands for the time before the first one. */
export type EarlierState = (ShownState & { readonly folder: string | null }) | null;

export interface ChosenState extends Pick<ShownState, 'build' | 'tagged'> {
  readonly state: StateAtMoment;
  readonly files: readonly StateFile[];
  /** The hash of a tag, which then is in the folder's name. */
  readonly id?: string | undefined;
  readonly later?: LaterParts | undefined;
}

export function withFiles(replica: Replica, state: StateAtMoment): ChosenState {
  return { state, files: listStateFiles(state, new OmittedFolders(replica)) };
}

/** What `formerState` needs to build the state again. */
export function storedFormOf(state: StateAtMoment): StoredMoment & Pick<ShownState, 'parts'> {
  const parts = state.parts
    ?.map((part) => ({ key: keyOfPath(part.path), ...storedFormOf(part.state) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  return { frontier: [...state.frontier], strongIndex: state.strongIndex, ...(parts && { parts }) };
}

/** Throws if a purge, a revocation or a restore has changed that part of the history. */
export function formerState(replica: Replica, shown: ShownState): ChosenState {
  const former = purgedState(replica, shown);
  if (hashOfFiles(former.files) === shown.hash) return former;
  throw new WnError('not_found', LOST_STATE);
}

/** A published state as the history has it now, without the files that were purged since. */
export function purgedState(replica: Replica, shown: ShownState): ChosenState {
  const { later, build, tagged } = shown;
  if (!isInHistory(replica, shown)) throw new WnError('not_found', LOST_STATE);
  return { ...withFiles(replica, stateOf(replica, shown, later)), later, build, tagged };
}

/**
 * True if the tag has last left this state by a move back of `wn deploy`: after a failure, or in an undo.
 * That move needn't be the newest, since a server may miss moves. `id` may be the start of a printed id.
 */
export function isTakenBack(replica: Replica, tag: string | null, id: string | undefined): boolean {
  if (tag === null || id === undefined) return false;
  let next: TagMove | undefined;
  for (const move of movesOfTag(replica, tag)) {
    if (move.state !== null && showId(move.state.id).startsWith(id))
      return recordOfMove(replica, next)?.step === 'return';
    next = move;
  }
  return false;
}

/**
 * The newest state, but with the held files as `shown` has them. `listed` are the files behind the
 * link. Throws `conflict` if there is no such state, so that the link stays.
 */
export function undisputedState(
  replica: Replica,
  shown: ShownState | undefined,
  listed: FolderList | null,
): ChosenState {
  const [now, disputes] = [currentStateOf(replica), openDisputes(replica)];
  if (disputes[0] === undefined) return withFiles(replica, now);
  const refusal = new WnError('conflict', `${disputes[0].path} has a conflict`, {
    hint: say`decide in a copy that may write: ${elsewhere(wn('conflicts', [workspacePath(disputes[0].path)]))}`,
  });
  if (shown === undefined || shown.parts !== undefined || !isInHistory(replica, shown))
    throw refusal;
  const held = nodesToHold(replica, disputes, publishedFilesOf(replica, shown));
  if (held.size === 0) return withFiles(replica, now);
  const changed = possiblyDifferingNodes(replica, stateOf(replica, shown), now);
  const later = [
    ...(shown.later ?? []).map((part) => ({
      ...part,
      nodes: part.nodes.filter((node) => held.has(node)),
    })),
    {
      frontier: [...now.frontier],
      strongIndex: now.strongIndex,
      nodes: [...changed].filter((node) => !held.has(node) && node !== replica.root),
    },
  ].filter(({ nodes }) => nodes.length > 0);
  const chosen = withFiles(replica, stateOf(replica, shown, later));
  // After a kill, the link may be ahead of its record.
  const isAsListed = ({ node, path, version }: StateFile): boolean =>
    !held.has(node) || listed === null || listed.get(path)?.version === version;
  if (!chosen.files.every(isAsListed)) throw refusal;
  return { ...chosen, later };
}

function publishedFilesOf(replica: Replica, shown: ShownState): DeliveredFiles {
  const { later = [] } = shown;
  const frontiers = new Map(
    later.flatMap((part) => {
      const frontier = new Map(part.frontier);
      return part.nodes.map((node) => [node, frontier] as const);
    }),
  );
  return filesOfState(replica, stateOf(replica, shown, later), frontiers);
}

function isInHistory({ history, strong }: Replica, shown: ShownState): boolean {
  return [shown, ...(shown.later ?? [])].every(
    ({ frontier, strongIndex }) =>
      strongIndex <= strong.index &&
      frontier.every(([log, seq]) => seq <= (history.log(log)?.folded ?? -1)),
  );
}

function stateOf(replica: Replica, base: ShownState, parts: LaterParts = []): StateAtMoment {
  if (base.parts !== undefined) {
    const released = base.parts.map(({ key, frontier, strongIndex }) => ({
      key,
      moment: { frontier: new Map(frontier), strongIndex, time: 0n, strong: null },
    }));
    return stateAtMomentSync(replica, momentOfParts(replica, released));
  }
  const later = parts.map((part) => ({ ...part, frontier: new Map(part.frontier) }));
  const moment = later.length > 0 ? { later } : {};
  return stateAtFrontier(replica, new Map(base.frontier), base.strongIndex, moment);
}
