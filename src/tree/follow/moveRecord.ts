/** What `wn deploy` says in the message of a tag's move (docs/design/deploy.md). Jobs and servers read it. */
import type { Replica } from '../../repo/replica.js';
import {
  movesAbout,
  movesOfTag,
  RECORD_MARK,
  jsonInMessage,
  type TagMove,
  TAG_STATE_CODEC,
  type TagState,
  type TagPlace,
} from '../../repo/tags/api.js';
import { keyOfPath, PATH_KEY } from '../../repo/past/api.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';

export const BUILD_NAME_CHARS_MAX = 100;
const BUILD_NAME = new RegExp(`^[^\\p{C}]{1,${BUILD_NAME_CHARS_MAX}}$`, 'u');

/** The file whose claim gives a job its turn. */
export const LOCK_FILE = 'deploy.md';
/** No build can go there. Stored hot fixes have it as their folder, since '' is the whole workspace. */
export const NO_FOLDER = LOCK_FILE;

interface RecordOfRun {
  /** Random digits that tell the runs of `wn deploy` apart, also those of one build. */
  readonly run: string;
  /** The last one is production. */
  readonly tags: readonly string[];
  /** The build that the move takes back, if `wn deploy --undo` has made it. */
  readonly undoes?: string;
}

export interface ReleaseRecord extends RecordOfRun {
  readonly step: 'release';
  readonly build: string;
  /** `NO_FOLDER` for a release without a build's folder. */
  readonly folder: string;
  /** The other folders of a promoted build. */
  readonly folders?: readonly string[];
  /** The keys of the other paths that the release has taken. */
  readonly with?: readonly string[];
  /** The folders inside those of the build that have releases of their own, and so stay. */
  readonly keeps?: readonly string[];
  /** The folders in which the previous build's files stay. */
  readonly assets?: readonly string[];
  /** The state without those files, in hex. Absent if there were none. */
  readonly built?: string;
  /** The runs of the builds that wait on this tag, and that the move has left there. */
  readonly waiting?: readonly string[];
  /** The tag on which this build had passed before. */
  readonly from?: string;
  /** The id of the state that an undo of this build returns to. Null for a first release. */
  readonly before: string | null;
}

interface ReturnRecord extends RecordOfRun {
  readonly step: 'return';
  /** The build to which the tag returns. Null for a state that somebody has tagged by hand. */
  readonly build: string | null;
  /** The commit of the move that first made this state good. */
  readonly origin: string;
}

interface FinishRecord extends RecordOfRun {
  readonly step: 'finish';
  readonly build: string;
}

export type MoveRecord = ReleaseRecord | ReturnRecord | FinishRecord;

export function isBuildName(name: unknown): boolean {
  return typeof name === 'string' && BUILD_NAME.test(name) && name.trim() === name;
}

export function messageWithRecord(title: string, record: MoveRecord): string {
  return `${title}\n\n${RECORD_MARK}${JSON.stringify(record)}`;
}

/** Null for a move by hand, whose message may be any text. */
export function recordOfMove(
  replica: Replica,
  move: Pick<TagMove, 'ref'> | undefined,
): MoveRecord | null {
  const [message] = move ? replica.fold.groups.messagesOf(replica.history.commit(move.ref)) : [];
  return recordInMessage(message);
}

export function recordInMessage(message: string | null | undefined): MoveRecord | null {
  const record = jsonInMessage(message ?? undefined) as MoveRecord | null;
  if (!Array.isArray(record?.tags) || !(record.build === null || isBuildName(record.build)))
    return null;
  if (record.step !== 'release') return record;
  const { folder, folders = [], with: keys = [], built = '' } = record;
  const { keeps = [], assets = [], waiting = [] } = record;
  const isText = (value: unknown): value is string => typeof value === 'string';
  const fits =
    [folders, keys, keeps, assets, waiting].every(Array.isArray) &&
    [folder, built, ...folders, ...keeps, ...assets, ...waiting].every(isText) &&
    keys.every((key) => isText(key) && PATH_KEY.test(key));
  return fits ? record : null;
}

export function builtField(state: TagState): Pick<ReleaseRecord, 'built'> {
  return { built: toHex(encodeCanonical(TAG_STATE_CODEC.encode(state))) };
}

/** The state of a release, without the assets that it has kept from the previous build. Throws `invalid`. */
export function builtStateOf(
  { state }: Pick<TagPlace, 'state'>,
  { built }: ReleaseRecord,
): TagState {
  return built === undefined ? state : TAG_STATE_CODEC.decode(decodeCanonical(fromHex(built)));
}

export type ReleasedPaths = Pick<ReleaseRecord, 'folder' | 'folders' | 'with' | 'keeps'>;

export function foldersOfRelease({ folder, folders = [] }: ReleasedPaths): readonly string[] {
  return folder === NO_FOLDER ? [] : [folder, ...folders];
}

/** The keys of all paths that a release has taken. */
export function keysOfRelease(release: ReleasedPaths): readonly string[] {
  return [...foldersOfRelease(release).map(keyOfPath), ...(release.with ?? [])];
}

/** What the tag's newest move has released, or has taken back. Null after a move by hand. */
export function lastRelease(replica: Replica, tag: string): ReleaseRecord | null {
  for (const move of movesOfTag(replica, tag)) {
    const record = recordOfMove(replica, move);
    if (record?.step !== 'return') return record?.step === 'release' ? record : null;
  }
  return null;
}

/** A release has finished once this tag names it. A second move of production would make its servers wait again. */
export function finishTagOf(production: string): string {
  return `deployed/${production}`;
}

/** Reads each finish once, however many releases it is asked about. Valid until a tag moves. */
export function unfinishedTest(
  replica: Replica,
): (move: TagMove, record: MoveRecord | null) => boolean {
  const finishedRuns = new Set<string | undefined>();
  const unread = new Map<string, Iterator<TagMove, unknown>>();
  const oldestRead = new Map<string, bigint>();
  return (move, record) => {
    // No test can fail an undo, so it needs no finish.
    if (record?.step !== 'release' || record.undoes !== undefined) return false;
    // The tag may be a stage of another production.
    const tag = finishTagOf(record.tags.at(-1)!);
    const list = `${tag} ${record.build}`;
    const finishes = unread.getOrInsertComputed(list, () =>
      movesAbout(replica, tag, `build ${record.build}`),
    );
    while (!finishedRuns.has(record.run) && (oldestRead.get(list) ?? move.hlc) >= move.hlc) {
      const next = finishes.next();
      if (next.done === true) break;
      finishedRuns.add(recordOfMove(replica, next.value)?.run);
      oldestRead.set(list, next.value.hlc);
    }
    return !finishedRuns.has(record.run);
  };
}
