/** Says what a remote has no room for, which files take the space, and how to go on. */
import { groupBy } from '../../core/collections.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { sizeText } from '../../core/text/sizes.js';
import type { Replica } from '../../repo/replica.js';
import { noRoomThereText } from '../../sync/session/refusal.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { parentPath } from '../../tree/paths/names.js';
import { firstFew } from '../results/counted.js';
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

/** A remote's lack of room. It has ids and no paths, which a rename or a purge would outdate. */
export interface Shortage extends SpaceUse {
  readonly cause: 'disk' | 'quota' | 'mailbox';
  /** Null if the remote hasn't said it. */
  readonly quotaBytes: number | null;
  /** What waits in this copy: the content of files, whole commits, or nothing of its own. */
  readonly waits: 'content' | 'commits' | null;
}

const CURES: Readonly<Record<Shortage['cause'], string>> = {
  disk: 'free space there and sync again',
  quota: 'have the quota raised and sync again',
  mailbox: 'sync again once the device is back; or carry the commits there in a file: wn bundle',
};

export function shortageWording(
  repository: Repository,
  remote: string,
  shortage: Shortage,
): { readonly message: string; readonly repair: string } {
  const { replica } = repository;
  const { cause, quotaBytes, refused, waits } = shortage;
  const what = refused.length > 0 ? namesOf(replica, refused, true) : null;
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
    message: `${remote} has no room for ${what ?? unnamed}, because ${why}${takersText(replica, shortage)}`,
    repair: [CURES[cause], ...purgeHints(repository, shortage)].join('; or '),
  };
}

/** Empty if the refused files are all that takes the space. */
function takersText(replica: Replica, { takers, cause }: Shortage): string {
  if (cause === 'mailbox' || takers.every((file) => refusedBytes(file) === totalBytes(file)))
    return '';
  return `; most of the workspace’s space goes to ${namesOf(replica, takers, false)}`;
}

function namesOf(replica: Replica, files: readonly FileSpace[], isRefused: boolean): string {
  const nameOf = (group: readonly FileSpace[]): string => {
    const file = group[0]!;
    const path = lastKnownPath(replica.view, file.node);
    const size = sizeText(sumOf(group, isRefused ? refusedBytes : totalBytes));
    if (group.length > 1) return `${patternOf(path)} (${group.length} files, ${size})`;
    if (!replica.view.record(file.node).shown) return `${path} (deleted, ${size})`;
    if (isRefused) return `${file.refusedCurrent === 0 ? 'old versions of ' : ''}${path} (${size})`;
    return `${path} (${size}${file.old > file.current ? ' with its old versions' : ''})`;
  };
  return firstFew(groupsOfFiles(replica, files).map(nameOf));
}

const PURGES = {
  deleted: ['erase these deleted files from the history', ''],
  old: ['erase the old versions of these files', ' --keep'],
  present: [
    'erase these files from the history (they stay on disk, but no longer sync)',
    ' --ignore',
  ],
} as const;

/** Empty unless a purge of files that take the space would help. */
function purgeHints(repository: Repository, shortage: Shortage): readonly string[] {
  const { replica } = repository;
  const { takers, neededBytes, cause, waits } = shortage;
  if (cause === 'mailbox') return [];
  const isAllowed = mayPurge(replica);
  // No other device can purge commits that it doesn't have.
  const known = takers.filter((file) => isAllowed || waits !== 'commits' || !refusedBytes(file));
  const byWay = groupBy(filesToPurge(known, neededBytes), (file) =>
    !replica.view.record(file.node).shown ? 'deleted' : mayKeep(file) ? 'old' : 'present',
  );
  const steps = [...byWay].flatMap(([way, files]) => {
    const paths = pathsOfOnly(replica, files)
      .slice(0, PATHS_IN_COMMAND_MAX)
      .map((path) =>
        pathAsShellArgument(isAllowed ? repository.pathFromCurrentFolder(path) : path),
      );
    const [purpose, flag] = PURGES[way];
    return paths.length === 0 ? [] : `${purpose}: wn purge ${paths.join(' ')}${flag}`;
  });
  const who = isAllowed ? '' : 'since this device may not purge, have an owner sync and then ';
  return steps.length === 0 ? [] : [who + steps.join('; and ')];
}

/**
 * Paths whose purge takes nothing but these files. A purge takes all that is or last was at a path,
 * so this leaves out a file that shares its path, and names a folder only if it has no other files.
 */
function pathsOfOnly({ view, index, purges }: Replica, files: readonly FileSpace[]): string[] {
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
  const paths = [...meant].map((node) => lastKnownPath(view, node));
  return [...new Set(paths.filter((path) => !mixed.has(path)).map(widest))];
}
