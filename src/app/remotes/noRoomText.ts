/** Says what a remote has no room for, which files take the space, and how to go on. */
import { posix } from 'node:path';
import { unfinished } from '../../core/hints/commandName.js';
import { sizeText } from '../../core/text/sizes.js';
import { wn, elsewhere, workspacePath } from '../../core/hints/commandLine.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { noRoomThereText } from '../../sync/session/refusal.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { parentPath } from '../../tree/paths/names.js';
import { countWithNoun } from '../results/counted.js';
import { namesInProse } from '../results/inWords.js';
import { mayPurge } from '../workspace/mayPurge.js';
import type { Repository } from '../workspace/repository.js';
import {
  filesToPurge,
  groupsOfFiles,
  mayKeep,
  patternOf,
  refusedBytes,
  sumOf,
  totalBytes,
  type FileSpace,
  type SpaceUse,
} from './spaceTakers.js';

/** The most paths in a command to copy. The next sync names the others. */
const PATHS_IN_COMMAND_MAX = 20;
/** A list has this many entries, or more if a hint erases more. */
const NAMES_MAX = 3;

/** A remote's lack of room. It has ids and no paths, which a rename or a purge would outdate. */
export interface Shortage extends SpaceUse {
  readonly cause: 'disk' | 'quota' | 'mailbox';
  /** Null if the remote hasn't said it. */
  readonly quotaBytes: number | null;
  /** What waits in this copy: the content of files, whole commits, or nothing of its own. */
  readonly waits: 'content' | 'commits' | null;
}

const CURES: Readonly<Record<Shortage['cause'], UserText>> = {
  disk: 'free space there and sync again',
  quota: 'have the quota raised and sync again',
  mailbox: say`sync again once the device is back; or carry the commits there in a file: ${unfinished('bundle')}`,
};

export function shortageWording(
  repository: Repository,
  remote: string,
  shortage: Shortage,
): { readonly message: string; readonly repair: UserText } {
  const { replica } = repository;
  const { cause, quotaBytes, refused, takers, waits } = shortage;
  const purges = plannedPurges(replica, shortage);
  const erased = purges.flatMap(({ targets }) => targets);
  // If the refused files are all that takes the space, one list is enough.
  const listsTakers =
    cause !== 'mailbox' && takers.some((file) => refusedBytes(file) < totalBytes(file));
  const what = refused.length > 0 && namesOf(replica, refused, true, listsTakers ? [] : erased);
  const space = listsTakers
    ? `; most of the workspace’s space goes to ${namesOf(replica, takers, false, erased)}`
    : '';
  // A purge knows a refused push by the words of the protocol; see `isNoRoomThere`.
  const why = {
    disk: noRoomThereText(false),
    quota:
      quotaBytes === null
        ? noRoomThereText(true)
        : `the workspace’s quota there is ${sizeText(quotaBytes)}`,
    mailbox: 'it is offline and its mailbox at the relay is full',
  }[cause];
  const unnamed = waits === 'commits' ? 'new commits' : 'some files';
  return {
    message: `${remote} has no room for ${what || unnamed}, because ${why}${space}`,
    repair: joinTexts([CURES[cause], ...purgeHints(repository, purges)], '; or '),
  };
}

/** A path in a purge command, and the file or the files of the folder that it erases. */
interface PurgeTarget {
  readonly path: string;
  readonly files: readonly FileSpace[];
}

interface Purge {
  readonly way: keyof typeof PURGES;
  readonly targets: readonly PurgeTarget[];
}

/** Names each of `erased` by its path, so that no hint erases what the user hasn't seen here. */
function namesOf(
  replica: Replica,
  files: readonly FileSpace[],
  isRefused: boolean,
  erased: readonly PurgeTarget[],
): string {
  const pathOf = ({ node }: FileSpace): string => lastKnownPath(replica.view, node);
  const sizeOf = (group: readonly FileSpace[]): string =>
    sizeText(sumOf(group, isRefused ? refusedBytes : totalBytes));
  const nameOf = ({ path, files: group }: PurgeTarget): string => {
    const [file, size] = [group[0]!, sizeOf(group)];
    if (path !== pathOf(file))
      return `the folder ${path} (${countWithNoun(group.length, 'file')}, ${size})`;
    if (!replica.view.record(file.node).shown) return `${path} (deleted, ${size})`;
    if (isRefused) return `${file.refusedCurrent === 0 ? 'old versions of ' : ''}${path} (${size})`;
    return `${path} (${size}${file.old > file.current ? ' with its old versions' : ''})`;
  };
  const isErased = new Set(erased.flatMap((target) => target.files.map(({ node }) => node)));
  const groups = groupsOfFiles(
    replica,
    files.filter(({ node }) => !isErased.has(node)),
  );
  const shown = groups.slice(0, Math.max(1, NAMES_MAX - erased.length));
  const named = [
    ...erased,
    ...shown
      .filter((group) => group.length === 1)
      .map((one) => ({ path: pathOf(one[0]!), files: one })),
  ].sort((a, b) => sumOf(b.files) - sumOf(a.files));
  const kindOf = (group: readonly FileSpace[]): string => {
    const path = pathOf(group[0]!);
    const isOther = named.some((each) => patternOf(each.path) === patternOf(path));
    const words = [group.length, isOther && 'other', posix.extname(path), 'files'];
    const place = parentPath(path) === '' ? '' : ` in ${parentPath(path)}`;
    return `${words.filter(Boolean).join(' ')}${place} (${sizeOf(group)})`;
  };
  const rest = groups.slice(shown.length).flat();
  return [
    ...named.map(nameOf),
    ...shown.filter((group) => group.length > 1).map(kindOf),
    ...(rest.length === 0 ? [] : [`${countWithNoun(rest.length, 'more file')} (${sizeOf(rest)})`]),
  ].join(', ');
}

const PURGES = {
  deleted: { flags: {}, purpose: (names: string) => `erase ${names} from the history` },
  old: { flags: { keep: true }, purpose: (names: string) => `erase the old versions of ${names}` },
  present: {
    flags: { ignore: true },
    purpose: (names: string, isOne: boolean) =>
      `erase ${names} from the history (${isOne ? 'it stays on disk, but no longer syncs' : 'they stay on disk, but no longer sync'})`,
  },
} as const;

/** Empty unless a purge of files that take the space would help. */
function plannedPurges(replica: Replica, shortage: Shortage): readonly Purge[] {
  const { takers, neededBytes, cause, waits } = shortage;
  if (cause === 'mailbox') return [];
  const isAllowed = mayPurge(replica);
  // No other device can purge commits that it doesn't have.
  const known = takers.filter((file) => isAllowed || waits !== 'commits' || !refusedBytes(file));
  const byWay = Map.groupBy(filesToPurge(known, neededBytes), (file): Purge['way'] =>
    !replica.view.record(file.node).shown ? 'deleted' : mayKeep(file) ? 'old' : 'present',
  );
  return [...byWay]
    .map(([way, files]) => ({
      way,
      targets: targetsOf(replica, files).slice(0, PATHS_IN_COMMAND_MAX),
    }))
    .filter(({ targets }) => targets.length > 0);
}

function purgeHints(repository: Repository, purges: readonly Purge[]): readonly UserText[] {
  const isAllowed = mayPurge(repository.replica);
  const steps = purges.map(({ way, targets }) => {
    const paths = targets.map(({ path }) => path);
    const { purpose, flags } = PURGES[way];
    const purge = wn('purge', paths.map(workspacePath), flags);
    return say`${purpose(namesInProse(paths, NAMES_MAX), paths.length === 1)}: ${isAllowed ? purge : elsewhere(purge)}`;
  });
  const who = isAllowed ? '' : 'since this device may not purge, have an owner sync and then ';
  return steps.length === 0 ? [] : [say`${who}${joinTexts(steps, '; and ')}`];
}

/**
 * Paths whose purge takes nothing but these files. A purge takes all that is or last was at a path,
 * so this leaves out a file that shares its path, and names a folder only if it has no other files.
 */
function targetsOf({ view, index, purges }: Replica, files: readonly FileSpace[]): PurgeTarget[] {
  const meant = new Set(files.map(({ node }) => node));
  const mixed = new Set(['']);
  for (const node of index.nodes()) {
    const type = view.record(node).created?.type;
    if (type === undefined || type === 'folder') continue;
    if (meant.has(node) || purges.scope.nodes.has(node)) continue;
    for (let at = lastKnownPath(view, node); !mixed.has(at); at = parentPath(at)) mixed.add(at);
  }
  const widest = (path: string): string =>
    mixed.has(parentPath(path)) ? path : widest(parentPath(path));
  const pathOf = ({ node }: FileSpace): string => lastKnownPath(view, node);
  const alone = files.filter((file) => !mixed.has(pathOf(file)));
  const byPath = Map.groupBy(alone, (file) => widest(pathOf(file)));
  return [...byPath].map(([path, group]) => ({ path, files: group }));
}
