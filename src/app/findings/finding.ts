/** A finding: one thing that keeps work from being committed, sent, accepted or written. */
import { type Advice, adviceText, nextStepOf } from '../../core/errors.js';
import { say, type UserText } from '../../core/phrase.js';

/** The checks of `wn doctor` that a finding can appear under. */
export type FindingCheck =
  | 'remotes'
  | 'quorum'
  | 'clocks'
  | 'versions'
  | 'rights'
  | 'service'
  | 'disk'
  | 'files'
  | 'commits';

interface KindRules {
  readonly check: FindingCheck;
  /** A problem lasts until somebody acts. A warning can wait, or ends with the next commit or sync. */
  readonly level: 'warning' | 'problem';
  /** True if some work hasn't reached its place, so that `wn status --check` fails. */
  readonly holdsWork: boolean;
}

/** The names are in JSON output and in metrics, so they can't change. */
const KINDS = {
  uncommitted: { check: 'files', level: 'warning', holdsWork: true },
  held_back: { check: 'files', level: 'problem', holdsWork: true },
  denied: { check: 'files', level: 'problem', holdsWork: true },
  left_out: { check: 'files', level: 'problem', holdsWork: true },
  needs_strong: { check: 'files', level: 'problem', holdsWork: true },
  commit_failed: { check: 'files', level: 'problem', holdsWork: true },
  check_refused: { check: 'files', level: 'problem', holdsWork: true },
  hook_failed: { check: 'files', level: 'problem', holdsWork: true },
  hook_due: { check: 'files', level: 'warning', holdsWork: false },
  hook_off: { check: 'files', level: 'problem', holdsWork: false },
  tag_missing: { check: 'files', level: 'problem', holdsWork: true },
  missing_folder: { check: 'files', level: 'warning', holdsWork: false },
  unpublished: { check: 'files', level: 'problem', holdsWork: true },
  published_damaged: { check: 'files', level: 'problem', holdsWork: true },
  published_added: { check: 'files', level: 'warning', holdsWork: false },
  edits_aside: { check: 'files', level: 'warning', holdsWork: false },
  kept_out: { check: 'files', level: 'warning', holdsWork: false },
  kept_back: { check: 'files', level: 'warning', holdsWork: false },
  temporary_name: { check: 'files', level: 'warning', holdsWork: false },
  packages: { check: 'files', level: 'warning', holdsWork: false },
  privacy_change: { check: 'files', level: 'warning', holdsWork: false },
  ambiguous_move: { check: 'files', level: 'warning', holdsWork: false },
  invalid: { check: 'files', level: 'warning', holdsWork: false },
  skipped_patterns: { check: 'files', level: 'warning', holdsWork: false },
  in_use: { check: 'files', level: 'warning', holdsWork: true },
  unwritten: { check: 'files', level: 'problem', holdsWork: true },
  unwritten_elsewhere: { check: 'files', level: 'problem', holdsWork: true },
  server_silent: { check: 'files', level: 'warning', holdsWork: false },
  missing_content: { check: 'files', level: 'problem', holdsWork: true },
  conflicts: { check: 'files', level: 'warning', holdsWork: true },
  typed_over: { check: 'files', level: 'warning', holdsWork: false },
  stale_save: { check: 'files', level: 'warning', holdsWork: false },

  // Notices that no command has written yet. `noticeTable.ts` has their sentences.
  changed_claimed: { check: 'files', level: 'warning', holdsWork: false },
  committed_packages: { check: 'files', level: 'warning', holdsWork: false },
  windows_name: { check: 'files', level: 'warning', holdsWork: false },
  closed_mode: { check: 'files', level: 'warning', holdsWork: false },
  other_owner: { check: 'files', level: 'warning', holdsWork: false },
  outside_link: { check: 'files', level: 'warning', holdsWork: false },
  reverted: { check: 'files', level: 'warning', holdsWork: false },
  caught_bug: { check: 'files', level: 'warning', holdsWork: false },
  stopped_syncing: { check: 'files', level: 'warning', holdsWork: false },
  purged_edits: { check: 'files', level: 'warning', holdsWork: false },
  failed_run: { check: 'files', level: 'warning', holdsWork: false },
  healed: { check: 'disk', level: 'warning', holdsWork: false },

  unwritable: { check: 'disk', level: 'problem', holdsWork: false },
  damaged: { check: 'disk', level: 'problem', holdsWork: true },
  unfinished_purge: { check: 'disk', level: 'problem', holdsWork: true },
  no_history: { check: 'commits', level: 'problem', holdsWork: true },
  incomplete_commits: { check: 'commits', level: 'problem', holdsWork: true },
  pending: { check: 'commits', level: 'problem', holdsWork: true },
  quarantined: { check: 'commits', level: 'warning', holdsWork: false },
  contested_tag: { check: 'commits', level: 'warning', holdsWork: false },
  future_commits: { check: 'clocks', level: 'problem', holdsWork: true },
  clock_behind: { check: 'clocks', level: 'problem', holdsWork: true },
  needs_newer_wn: { check: 'versions', level: 'problem', holdsWork: true },
  taken_over: { check: 'rights', level: 'problem', holdsWork: true },
  right_ended: { check: 'rights', level: 'problem', holdsWork: true },
  right_ends: { check: 'rights', level: 'problem', holdsWork: false },
  ticket_expired: { check: 'rights', level: 'problem', holdsWork: false },
  rightless_voter: { check: 'quorum', level: 'problem', holdsWork: false },
  forked_decisions: { check: 'quorum', level: 'problem', holdsWork: true },
  cannot_vote: { check: 'quorum', level: 'problem', holdsWork: false },
  no_majority: { check: 'quorum', level: 'problem', holdsWork: false },
  draws_stopped: { check: 'quorum', level: 'problem', holdsWork: false },
  void_decisions: { check: 'quorum', level: 'warning', holdsWork: false },
  unsettled: { check: 'quorum', level: 'warning', holdsWork: true },

  refused_device: { check: 'remotes', level: 'problem', holdsWork: true },
  missing_key: { check: 'remotes', level: 'problem', holdsWork: true },
  no_room: { check: 'remotes', level: 'problem', holdsWork: true },
  sync_failed: { check: 'remotes', level: 'problem', holdsWork: true },
  incomplete_remote: { check: 'remotes', level: 'warning', holdsWork: false },
  unsent_content: { check: 'remotes', level: 'warning', holdsWork: true },
  lone_content: { check: 'remotes', level: 'problem', holdsWork: true },
  unsynced: { check: 'remotes', level: 'warning', holdsWork: true },

  background_failed: { check: 'service', level: 'problem', holdsWork: true },
  no_way: { check: 'service', level: 'problem', holdsWork: false },
  schedule_stopped: { check: 'service', level: 'problem', holdsWork: false },
  up_stopped: { check: 'service', level: 'problem', holdsWork: false },
} as const satisfies Record<string, KindRules>;

export type FindingKind = keyof typeof KINDS;

/** For metrics. Has every check, so that a number goes back to 0 and doesn't vanish. */
export function countByCheck(
  findings: readonly CopyFinding[],
  level: KindRules['level'],
): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { check } of Object.values(KINDS)) counts[check] = 0;
  for (const each of findings)
    if (each.level === level) counts[each.check] = (counts[each.check] ?? 0) + 1;
  return counts;
}

export interface CopyFinding extends KindRules {
  readonly kind: FindingKind;
  /** The path, remote or device that it concerns. Empty if it concerns the whole copy. */
  readonly subject: string;
  /** Has the subject as `named`, so that findings which differ only in that share a line. */
  readonly message: UserText;
  /** What to do or to type. */
  readonly repair: UserText;
  /** What `wn status` and the board say. Null if their other output shows it. */
  readonly line: UserText | null;
}

type Wording = Pick<CopyFinding, 'message' | 'repair'> &
  Partial<Pick<CopyFinding, 'subject' | 'line'>>;

export function finding(kind: FindingKind, wording: Wording): CopyFinding {
  const { subject = '', message, repair, line = say`${message}; ${repair}` } = wording;
  return { kind, ...KINDS[kind], subject, message, repair, line };
}

/** `otherwise` is the repair if the advice names none. */
export function findingOfAdvice(
  kind: FindingKind,
  advice: Advice,
  otherwise: UserText = '',
  subject = '',
): CopyFinding {
  const { message, repair = otherwise } = advice;
  return finding(kind, { subject, message, repair, line: adviceText(advice) });
}

export function repairOf(
  error: { readonly hint?: UserText | undefined },
  otherwise: UserText,
): UserText {
  return nextStepOf(error) ?? otherwise;
}
