/**
 * The closed lists of reasons why a commit leaves a path out, and why an update leaves one unwritten.
 * Each reason has a row with its rules, and other code asks the row. The names are in JSON output, so
 * they can't change.
 */
import type { Advice } from '../../core/errors.js';
import { isInUse } from '../../core/fileStat.js';
import type { UserText } from '../../core/phrase.js';
import { skippedPath, type SkippedPath } from './names.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

interface HoldRules {
  /**
   * For how long an automatic commit keeps the other edits of code and settings waiting with such an
   * edit (`commit/heldEdits.ts`). 0 for a reason that may last for good.
   */
  readonly holdsOthersMs: number;
  /** For how long the hold is no news. Until then no result lists it, and it fails nothing. */
  readonly silentMs: number;
  /**
   * Which commits exit with 3. After the `first`, scripts such as `wn commit && wn sync` go on. With
   * `none`, the user's own rule keeps the path out, so the user is told once.
   */
  readonly fails: 'each' | 'first' | 'none';
  /** The kind of its finding in `wn status`. */
  readonly finding:
    | 'left_out'
    | 'denied'
    | 'needs_strong'
    | 'kept_out'
    | 'kept_back'
    | 'temporary_name';
  /** The fields by which JSON results name this reason, too. */
  readonly fields?: Pick<HeldPath, 'guard' | 'lasting' | 'outdated'>;
}

/** Ends when the user or another program acts. */
const PASSING = {
  holdsOthersMs: Infinity,
  silentMs: 0,
  fails: 'each',
  finding: 'left_out',
} as const satisfies HoldRules;
/** Concerns no edit of a committed file, or follows from another hold. */
const ALONE = { ...PASSING, holdsOthersMs: 0 } as const;
/** Something that never syncs, and that may well be meant to stay where it is. */
const LASTING = { ...ALONE, fails: 'first', fields: { lasting: true } } as const;
const BY_OWN_RULE = { ...ALONE, fails: 'none', finding: 'kept_out' } as const;

const HOLD_ROWS = {
  // What the scan can't take.
  bad_name: ALONE,
  past_limit: ALONE,
  unreadable: PASSING,
  changing: PASSING,
  in_cloud: ALONE,
  disk_away: ALONE,
  database_in_use: ALONE,
  side_file: ALONE,
  behind_link: ALONE,
  outside_link: LASTING,
  special_file: LASTING,
  inner_repository: LASTING,

  // What a rule keeps out.
  ignored: ALONE,
  global_ignore: BY_OWN_RULE,
  renamed_to_ignored: BY_OWN_RULE,
  unknown_rules: PASSING,
  // `receive.without` only says what to download. A file that is saved there has no other copy.
  omitted_folder: ALONE,
  kept_back: { ...BY_OWN_RULE, finding: 'kept_back' },
  temporary_name: { ...BY_OWN_RULE, finding: 'temporary_name' },
  denied: { ...ALONE, finding: 'denied' },

  // What may be an accident.
  secret: { ...PASSING, fields: { guard: 'secret' } },
  size: { ...ALONE, fields: { guard: 'size' } },
  packages: { ...ALONE, fields: { guard: 'packages' } },
  stale_save: { ...PASSING, fields: { guard: 'stale' } },
  invalid: PASSING,
  older_copy: PASSING,
  changed_by_git: { ...ALONE, fields: { outdated: true } },
  other_worktree: ALONE,
  folder_removed: ALONE,
  // Scripts keep code and settings open for a moment. Archives, exports and downloads take longer.
  open: { ...PASSING, holdsOthersMs: HOUR_MS, silentMs: 5 * MINUTE_MS },
  being_written: { ...ALONE, silentMs: HOUR_MS },

  // What waits for the group.
  needs_strong: { ...PASSING, finding: 'needs_strong' },
  lost_race: { ...PASSING, finding: 'needs_strong' },
  pending_commit: { ...PASSING, finding: 'needs_strong' },
  strong_renamed: ALONE,
  strong_released: ALONE,

  // What waits for another held path.
  waits_for_edit: ALONE,
  waits_for_path: ALONE,

  // What `wn` can't record.
  damaged: PASSING,
  bug: PASSING,
  unfetched_job: ALONE,

  // What `wn restore` and `wn import git` couldn't put into the folder.
  not_restored: ALONE,
  not_imported: ALONE,
} as const satisfies Record<string, HoldRules>;

export type HoldReason = keyof typeof HOLD_ROWS;
export const HOLDS: Readonly<Record<HoldReason, HoldRules>> = HOLD_ROWS;

/** A path that a commit leaves out. */
export interface HeldPath extends SkippedPath {
  readonly reason: HoldReason;
  /** Present if the path is in a pending commit: the one line about all its files. */
  readonly pending?: UserText;
  /** For `waits_for_edit`: the first of the files that it waits for. */
  readonly waitsFor?: string;
  /** For `secret`. Such as `a private key`. */
  readonly looksLike?: string;
  /** For `renamed_to_ignored`: the new name. */
  readonly renamedTo?: string;
  /** Present if the user was told of this hold before, and it fails no more commits. */
  readonly reported?: true;
  /** The next three repeat the reason for scripts. Code asks `reason`. */
  readonly guard?: 'secret' | 'size' | 'packages' | 'stale';
  readonly lasting?: true;
  readonly outdated?: true;
}

export function heldPath(reason: HoldReason, path: string, why: Advice | UserText): HeldPath {
  return { ...skippedPath(path, why), reason, ...HOLDS[reason].fields };
}

export function isKeptOutByRule({ reason }: Pick<HeldPath, 'reason'>): boolean {
  return HOLDS[reason].fails === 'none';
}

/** Every unwritten path makes a command exit with 3. */
interface UnwrittenRules {
  /** True if nothing announces the end of the cause, so that a live process tries again by itself. */
  readonly isPolled: boolean;
  /** What a server reports to others as the failure of its release. */
  readonly code?: 'disk_full';
}

const UNWRITTEN_ROWS = {
  in_use: { isPolled: true },
  no_room: { isPolled: false, code: 'disk_full' },
  /** The disk has refused this one path, as for a missing permission. */
  disk_error: { isPolled: false },
  disk_away: { isPolled: false },
  in_cloud: { isPolled: false },
  bad_link: { isPolled: false },
  /** Something that no commit can take has the file's place. */
  path_taken: { isPolled: false },
  inner_repository: { isPolled: false },
  conflict: { isPolled: false },
  waits_for_merge: { isPolled: false },
  waits_for_purge: { isPolled: false },
  /** The next four keep all files of a followed tag as they are. */
  tag_missing: { isPolled: false },
  missing_folder: { isPolled: false },
  missing_content: { isPolled: false },
  edited: { isPolled: false },
} as const satisfies Record<string, UnwrittenRules>;

export type UnwrittenReason = keyof typeof UNWRITTEN_ROWS;
export const UNWRITTEN: Readonly<Record<UnwrittenReason, UnwrittenRules>> = UNWRITTEN_ROWS;

/** A path that lacks a committed change. */
export interface UnwrittenPath extends SkippedPath {
  readonly reason: UnwrittenReason;
}

export function unwrittenPath(
  reason: UnwrittenReason,
  path: string,
  why: Advice | UserText,
): UnwrittenPath {
  return { ...skippedPath(path, why), reason };
}

/** For what the working directory has said against changing a path. */
export function refusedByDisk(path: string, why: UserText): UnwrittenPath {
  return { path, why, reason: isInUse({ why }) ? 'in_use' : 'disk_error' };
}
