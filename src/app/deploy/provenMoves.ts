/**
 * Checks a move that an anchor has planned (docs/design/runners.md). Servers check a state by its id,
 * the hash of its listing. So a job signs only an id whose listing consists of its own build, and of
 * listings that a holder of `execute` has signed. An anchor runs the same check before it answers.
 */
import { isDeepStrictEqual } from 'node:util';
import { keyOfPath } from '../../repo/past/api.js';
import type { TagState } from '../../repo/tags/api.js';
import { differingPaths, isSameFile, type ExactFiles } from '../../tree/commit/exactFiles.js';
import {
  builtStateOf,
  foldersOfRelease,
  keysOfRelease,
  NO_FOLDER,
  recordInMessage,
  type MoveRecord,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import type { ReleaseOrder } from './content.js';
import { isInScope, scopeOf } from './mix.js';
import type { DeployRun, PlannedMove } from './planner.js';
import { isAtOrIn } from '../../core/text/nameKey.js';

/** An earlier move, which a holder of `execute` has signed. */
export interface ShownMove {
  readonly tag: string;
  readonly state: TagState;
  readonly record: MoveRecord | null;
  /** Set for a tag's newest move. The group accepts the job's move only if it last decided the tag at this entry. */
  readonly decidedAt: number | null;
}

export interface MoveEvidence {
  readonly moves: readonly ShownMove[];
  /** The files of the state with this id. */
  listingOf(id: string): ExactFiles | undefined;
}

/** Some paths of a new state, and the files that it must have there. */
interface FixedPart {
  has(path: string): boolean;
  readonly files: ExactFiles | undefined;
}

type ShownRelease = ShownMove & { readonly record: ReleaseRecord };

/** True if the moves give the run's tags the ordered build, and otherwise what those tags have. */
export function isProvenRelease(
  planned: readonly PlannedMove[],
  run: DeployRun,
  order: ReleaseOrder,
  evidence: MoveEvidence,
): boolean {
  const isProven = (move: PlannedMove, at: number): boolean => {
    const record = recordInMessage(move.message);
    if (record?.step !== 'release' || !isOfRun(record, run) || move.tag !== run.tags[at])
      return false;
    if (record.build !== order.name || record.undoes !== undefined) return false;
    if (record.keeps?.some((kept) => matchesPathFilter(kept, order.takesOver))) return false;
    const fixed = order.build ? ownPart(record, order) : promotedParts(record, order, evidence);
    const sources = movesFor(move, run, evidence).filter(({ decidedAt }) => decidedAt !== null);
    return fixed !== null && isMadeOf(move, record, fixed, sources, evidence);
  };
  return planned.length === run.tags.length && planned.every(isProven);
}

/** True if the move goes back to a signed state, or takes the build `undone` out of one. */
export function isProvenReturn(
  move: PlannedMove,
  run: DeployRun,
  undone: string | undefined,
  evidence: MoveEvidence,
): boolean {
  const record = recordInMessage(move.message);
  if (record === null || !isOfRun(record, run) || record.undoes !== undone) return false;
  const isInUse = ({ tag, record: last }: ShownMove): boolean =>
    tag === move.tag && last?.tags.at(-1) === run.tags.at(-1);
  if (!run.tags.includes(move.tag) && !evidence.moves.some(isInUse)) return false;
  const sources = movesFor(move, run, evidence).filter(
    (each) => each.record?.step !== 'release' || each.record.run !== run.run,
  );
  if (record.step === 'return')
    return sources.some(({ state }) => isDeepStrictEqual(plain(state), plain(move.state)));
  if (record.step !== 'release' || undone === undefined) return false;
  const hasNoBuild = record.folder === NO_FOLDER && (record.folders ?? record.assets) === undefined;
  return hasNoBuild && isMadeOf(move, record, [], sources, evidence);
}

/** A `Buffer` never equals another `Uint8Array`. */
function plain({ heads, ...state }: TagState): object {
  return { ...state, heads: heads.map((head) => ({ ...head, salt: [...head.salt] })) };
}

function isOfRun(record: MoveRecord, { run, tags }: DeployRun): boolean {
  return record.run === run && isDeepStrictEqual(record.tags, tags);
}

/** Production never gets what only another tag has had. Its moves come first. */
function movesFor(
  planned: PlannedMove,
  { tags }: DeployRun,
  { moves }: MoveEvidence,
): readonly ShownMove[] {
  return [...new Set([tags.at(-1), planned.tag])].flatMap((name) =>
    moves.filter(({ tag }) => tag === name),
  );
}

function releasesAmong({ moves }: MoveEvidence): readonly ShownRelease[] {
  return moves.filter((move): move is ShownRelease => move.record?.step === 'release');
}

/** Null if the record says more than the order. */
function ownPart(record: ReleaseRecord, order: ReleaseOrder): readonly FixedPart[] | null {
  const { source, files } = order.build!;
  const { keeps = [], assets = [] } = record;
  const isOrdered =
    isDeepStrictEqual(keysOfRelease(record), [keyOfPath(source.folder)]) &&
    record.folder === source.folder &&
    isDeepStrictEqual(assets, order.assets);
  const isLeftOut = [...files].some(
    ([path, { type }]) => type !== 'folder' && overlapsPathFilter(path, keeps),
  );
  const has = (path: string): boolean =>
    path.startsWith(`${source.folder}/`) && !overlapsPathFilter(path, keeps);
  return isOrdered && !isLeftOut ? [{ has, files }] : null;
}

/** Null unless signed releases under that name have all paths of the record. */
function promotedParts(
  record: ReleaseRecord,
  { name, promoted }: ReleaseOrder,
  evidence: MoveEvidence,
): readonly FixedPart[] | null {
  const keys = keysOfRelease(record);
  const parts = releasesAmong(evidence).filter(
    (each) =>
      each.record.build === name && keysOfRelease(each.record).every((key) => keys.includes(key)),
  );
  const isPassed = (pick: (each: ReleaseRecord) => readonly string[] | undefined): boolean =>
    (pick(record) ?? []).every((item) => parts.some((part) => pick(part.record)?.includes(item)));
  if (keys.length === 0 || !isPassed(keysOfRelease) || !isPassed(({ assets }) => assets))
    return null;
  if (promoted !== null && !foldersOfRelease(record).includes(promoted)) return null;
  return parts.map((part) => {
    const keeps = [...(part.record.keeps ?? []), ...(record.keeps ?? [])];
    const scope = scopeOf({ ...part.record, keeps });
    return {
      has: (path) => isInScope(keyOfPath(path), scope),
      get files() {
        return evidence.listingOf(builtStateOf(part, part.record).id);
      },
    };
  });
}

/**
 * The paths that signed releases have named cut the rest of the state into pieces. Each piece must be whole
 * from one of the sources, or an anchor could leave out one file, such as the one that protects a folder.
 */
function isMadeOf(
  move: PlannedMove,
  record: ReleaseRecord,
  fixed: readonly FixedPart[],
  sources: readonly ShownMove[],
  evidence: MoveEvidence,
): boolean {
  // Servers skip the check of the id after a purge that the state doesn't count.
  const purges = Math.max(...evidence.moves.map(({ state }) => state.purges));
  const built = builtStateOf(move, record);
  if (move.state.purges !== purges || built.purges !== purges) return false;
  const namedBy = (each: ReleaseRecord): readonly string[] => [
    ...keysOfRelease(each),
    ...(each.keeps ?? []).map(keyOfPath),
  ];
  const signed = releasesAmong(evidence).flatMap((each) => namedBy(each.record));
  const own = fixed.length === 0 ? [] : keysOfRelease(record);
  const cuts = [...new Set(['', ...signed, ...own])].sort();
  const [listing, shipped] = [built, move.state].map(({ id }) => evidence.listingOf(id));
  if (!listing || !shipped || !namedBy(record).every((key) => cuts.includes(key))) return false;
  const isOnTheWay = (path: string): boolean =>
    listing.get(path)?.type === 'folder' && cuts.some((cut) => isAtOrIn(cut, keyOfPath(path)));
  const differencesTo = (files: ExactFiles): readonly string[] =>
    differingPaths(listing, files).filter((path) => files.has(path) || !isOnTheWay(path));
  const partAt = (path: string): FixedPart | undefined => fixed.find((part) => part.has(path));
  const isWhole = (part: FixedPart): boolean => {
    const { files } = part;
    return files !== undefined && !differencesTo(files).some((path) => partAt(path) === part);
  };
  if (!fixed.every(isWhole)) return false;
  let open = new Set(cuts);
  for (const { state } of sources) {
    const files = open.size > 0 && evidence.listingOf(state.id);
    if (!files) continue;
    const differing = differencesTo(files)
      .filter((path) => partAt(path) === undefined)
      .map(keyOfPath)
      .map((key) => cuts.findLast((cut) => isAtOrIn(key, cut)));
    open = open.intersection(new Set(differing));
  }
  const isKeptAsset = (path: string): boolean =>
    !listing.has(path) &&
    matchesPathFilter(path, record.assets ?? []) &&
    sources.some(({ state }) =>
      isSameFile(evidence.listingOf(state.id)?.get(path), shipped.get(path)),
    );
  return open.size === 0 && differingPaths(listing, shipped).every(isKeptAsset);
}
