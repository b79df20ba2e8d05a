/**
 * The table of all files in a repository's folder, `.wn`. A purge, `wn gc`, `wn fsck` and `wn stats`
 * follow it. A scenario fails if it leaves a file that has no row, so that no new file can hide a
 * secret from a purge.
 *
 * To add a file, add a line to the group that describes it. A key has one or more patterns, with
 * spaces between them. `*` stands for any part of a name, and a final `/` for all that is below.
 */
import type { Path } from '../core/ports.js';

/** What a purge does to a file. */
export type PurgeRule =
  /** Nothing, because the file can't have anything of a purged file. */
  | 'keep'
  /** The file's own code writes it again without the purged parts. */
  | 'rewrite'
  | 'remove'
  /** Removes it if its name has the id of a purged worknode. */
  | 'remove by id'
  /** Removes it if its bytes have a name that a purged worknode has ever had. */
  | 'remove by name'
  /** It may be the only copy of somebody's work. So it stays, and the purge says where it is. */
  | 'report'
  /** Like `report`, if the file is kept under a path that a purged worknode has ever had. */
  | 'report by path';

/** What happens if a file is damaged or lost. */
export type DamageRule =
  /** A sync brings it back from another copy. */
  | 'fetched'
  /** `wn` makes it again from other files, at the latest in `wn fsck --repair`. */
  | 'rebuilt'
  /** `wn` does without it. At worst, it repeats some work or a message. */
  | 'harmless'
  /** No other place has it. */
  | 'lost';

/** The parts whose sizes `wn stats` shows. */
export const DATA_PARTS = ['logs', 'blobs', 'index', 'tree', 'strong', 'aside', 'other'] as const;
export type DataPart = (typeof DATA_PARTS)[number];

interface DataFileRules {
  /** `names` are those of users' files and folders. `content` includes names. */
  readonly holds: 'nothing' | 'names' | 'content';
  readonly purge: PurgeRule;
  readonly damage: DamageRule;
  /** Only a kill or an earlier version leaves the folder. The sweep removes it, unless `lock` is held. */
  readonly leftover?: { readonly lock?: Path };
}

export interface DataFileRow extends DataFileRules {
  readonly patterns: readonly string[];
  readonly description: string;
}

function rows(rules: DataFileRules, files: Readonly<Record<string, string>>): DataFileRow[] {
  return Object.entries(files).map(([patterns, description]) => ({
    ...rules,
    patterns: patterns.split(' '),
    description,
  }));
}

/** The first row that matches a path counts. */
export const DATA_FILES: readonly DataFileRow[] = [
  ...rows(
    { holds: 'content', purge: 'remove', damage: 'harmless', leftover: { lock: 'dry-run.lock' } },
    { 'dry-run/': 'the copy into which a dry run pulls' },
  ),
  ...rows(
    { holds: 'content', purge: 'remove', damage: 'harmless', leftover: {} },
    {
      'hooks/preview/': 'the files that a check sees',
      'mending/': 'the copy in which earlier versions made a repair',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'rewrite', damage: 'fetched' },
    {
      'logs/': 'the logs',
      'new-segments': 'segments that are about to replace others',
      'blobs/': 'the chunks',
      'strong/log strong/raft': 'the ledger, and a voter’s log',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'rewrite', damage: 'rebuilt' },
    {
      'index/': 'the index, its synced copy, and a starting point for runners',
      'strong/state strong/outcomes strong/places strong/hashes strong/next/':
        'look-ups in the ledger, and a recovered ledger while it is checked',
      'tree/state tree/journal tree/invalid': 'the tree state',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'rewrite', damage: 'harmless' },
    { 'tree/purging': 'a copy of the entries of files that a purge has yet to remove' },
  ),
  ...rows(
    { holds: 'content', purge: 'rewrite', damage: 'lost' },
    {
      'strong/pending/': 'requests whose outcome is unknown',
      'strong/lost/': 'entries that a recovery has dropped',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'remove', damage: 'lost' },
    { 'strong/void-notes strong/former/': 'their numbers, until a commit has these' },
  ),
  ...rows(
    { holds: 'nothing', purge: 'keep', damage: 'harmless' },
    { 'strong/void-entries': 'which of them were accepted' },
  ),
  ...rows(
    { holds: 'content', purge: 'rewrite', damage: 'harmless' },
    {
      'strong/set-aside/ strong/forks/': 'records of a damaged or forked ledger',
      'tree/replaced tree/stale-saves.json tree/held-saves.json':
        'versions that an editor may still show',
      'conflict-notes.json': 'what the conflicts file shows',
      'tree/sent': 'files as a strong commit has sent them',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'report by path', damage: 'lost' },
    {
      'aside/': 'local edits that were put aside, by time and under their paths',
    },
  ),
  ...rows(
    { holds: 'content', purge: 'report', damage: 'lost' },
    { 'purges/edits/': 'local edits of purged files' },
  ),
  ...rows(
    { holds: 'content', purge: 'remove by id', damage: 'harmless' },
    {
      'tree/saved/':
        'uncommitted edits that a pull replaced or a person discarded, and notes on them',
      'tree/races/': 'the disputed places of uncommitted edits that have lost a race',
      'tree/choices/': 'choices in a conflict of a strong or released text, until its last one',
      'tree/lost-commits tree/listed-edits':
        'which commits of this copy have lost a race, and wait for a choice',
      'former-texts/': 'texts from before a commit was completed',
    },
  ),
  ...rows(
    { holds: 'names', purge: 'remove by name', damage: 'lost' },
    { 'tree/pending/': 'the files, message and conditions of each pending commit' },
  ),
  ...rows(
    { holds: 'content', purge: 'remove', damage: 'harmless' },
    {
      'tree/commits-to-repeat.json': 'the former record of pending commits',
      'tree/refused-secrets.json': 'checksums of the secrets that 0.10.0 has left out',
      'damage/refused/': 'commits that were refused for their signature',
      'damage/files/': 'damaged files, until their content is back',
      'hooks/*.log hooks/failed hooks/refused': 'the output of hooks',
      'remotes/*.segments remotes/*.downloads/':
        'this copy’s newest segments in a storage, and unfinished downloads',
      'remotes/trouble/': 'what other copies couldn’t write',
    },
  ),
  ...rows(
    { holds: 'names', purge: 'remove by name', damage: 'harmless' },
    {
      'holds.json commit-failed tree/holds.json tree/encrypted.json':
        'what automatic commits have left out, and why',
      'held-back tree/held-edits.json tree/open-files.json': 'the same, as 0.10.0 has stored it',
      'up.json problems-*.json schedule.*.json remotes/*.failed':
        'the state of `wn up`, and the problems of the last runs',
      'untold.json reported-conflicts reminded-conflicts tree/taken-in tree/taken-out tree/private-told tree/unwritten':
        'what the user was told, or is yet to be told',
      'unanswered-releases': 'releases whose outcome is unknown',
      'tree/saves.json':
        'commits that were made for the user, and that a strong commit can still decide',
    },
  ),
  ...rows(
    { holds: 'names', purge: 'rewrite', damage: 'harmless' },
    {
      'hooks/noted hooks/due':
        'the paths for which `hooks.arrived` hasn’t succeeded yet, ended by NUL',
      'published.json':
        'for `publish.link`: the last state that was tried, why it failed, the last ones that were published, and the age of old folders',
      'tree/unexplained.json': 'files that may be newer than the history',
      'tree/version-copies.json': 'the other versions that `wn` has written beside files',
    },
  ),
  // These name only what is on this disk, or what the user has typed.
  ...rows(
    { holds: 'names', purge: 'keep', damage: 'rebuilt' },
    {
      config:
        'JSON: `workspace` and `device` in hex, `name`, `remotes`, `settings`. `commandsMark` is the place mark of the copy in which somebody set a command, such as `core.sshCommand`. `commandsDeviceMark` hashes that folder’s inode with the user’s key file, for a new container. `oldVersionsUpToMs`: old versions up to this time may be missing. `keepsOldVersions`: syncs skip none',
      'config-spare config-invalid':
        'JSON: the `text` and `modifiedMs` of the last valid `config`, against damage; and a `config` that a repair has replaced',
      'tree/disks.json': 'the mount points inside the folder',
      'tree/private': 'the paths that stay on this device',
      'tree/moved-in.json':
        'uncommitted files that a received move has brought into a folder of `commit.allowSecrets`',
    },
  ),
  ...rows(
    { holds: 'names', purge: 'keep', damage: 'lost' },
    { 'purges/ignored.json': 'the purged files that stay on disk because `.wnignore` names them' },
  ),
  ...rows(
    { holds: 'nothing', purge: 'keep', damage: 'rebuilt' },
    {
      'purges/ strong/erased': 'the orders of purges, and their progress',
      format:
        '`wn repository 1` and a line feed. The line `packs chunks` follows once [a chunk is compressed](chunks.md). With `receive.tag`, the next line says `follows a tag`, and with `receive.only`, the last says `has chosen folders`',
      place:
        'JSON: the `epoch` that this copy writes, the place `mark`, and `seated` once it has taken the founder’s seat; `left` and `clone` once it has noticed a clone',
    },
  ),
  ...rows(
    { holds: 'nothing', purge: 'keep', damage: 'lost' },
    {
      'root .gitignore': 'the tracked folder, and the rule that hides a sandbox’s data from Git',
      'home device/': 'the path of the device’s home, or that home itself',
      joining: 'JSON: the device’s name and the capabilities that its first commit will carry',
      'guests/': 'key, `config`, `place` and `joining` of each phone or browser at the board',
      'strong/seat strong/reached/': 'which voter this copy is, and how far its ledger has come',
      'strong/evidence/': 'two signatures of a voter that contradict each other',
      'tree/moves tree/moved-ids': 'commits that have moved to another log',
    },
  ),
  ...rows(
    { holds: 'nothing', purge: 'keep', damage: 'harmless' },
    {
      'lock *.lock hooks/lock strong/lock tree/*.lock workers/':
        'always empty; the writer holds a lock on `lock`',
      'remotes/':
        'what each remote held at the last sync, and at a dry run since; in `peers/`, the same for devices that called, and in `bases/` the vectors that those share; `uploads/` has the content that a device has asked for and not confirmed, and `NAME.storage` the known files and keys of a storage',
      'damage/ strong/unreadable':
        'what is damaged and not healed yet: `suspects` has one path on each line, and `known` and `scrub` are JSON',
      'reports/': 'for each device, the newest reports of its servers',
      'server-place': 'what lets a server recognise its machine under a new machine id',
      'tree/followed.json':
        'the last move of the followed tag that was written, and how that ended',
      'command-times': 'when the commands of workers ran in this folder',
      'job-folders': 'the temporary folder in which a worker last ran a job at a state',
      'own-builds.json': 'the ids of the last jobs with outputs that this copy has submitted',
      'pins/': 'the large files of commits that running processes are about to make',
      'split-changes': 'where a change of several commits begins, while it is written',
      'spare.bin': 'space that `wn` frees when other programs have filled the disk',
      'former-owners': 'the devices from which the copy was taken over',
      'index-writes': 'the number of writes to the index',
      umask: 'the umask under which people work in this copy, in three octal digits',
      'arrivals last-sync waiting': 'when commits arrived, and since when some wait for an entry',
      'git-head': 'in a Git work tree: Git’s `HEAD` at the last full commit',
      'strong/settled/': 'when a sync settled a request in `strong/pending/`',
      'strong/deadlines claim-queue worktree-claims/ skipped-tasks skipped-jobs':
        'notes on claims, tasks and jobs',
      'unfinished-join void-reminder recovery-key-path schedule.begun': 'notes of single commands',
      'conflict-tally': 'the number of open conflicts at the last scheduled run',
      'tree/cleaned.json': 'in a Git work tree: the ids of the tasks that `git clean` has removed',
      'lone-contents.json':
        'the remotes that leave folders out, and the ids of the contents that only this device has',
      'tree/folder':
        'in a Git work tree: `marker` if the folder has one, or else its time of birth',
      'tree/owners.json':
        'the owner, group, mode and access lists that paths last had here, by hashes of the paths',
      'tree/place.json':
        'the times in `.wn` that show a restore, as of the last comparison with the history',
      'tree/editors.json':
        'the worknodes of the notes that an editor had open when they were replaced',
      'tree/held.json tree/late-edits tree/privacy-changes.json tree/revocations tree/told':
        'worknodes and revocations that are held back or were reported',
    },
  ),
];

let matchers: readonly (readonly [RegExp, DataFileRow])[] | undefined;

/** Null for a file that this version doesn't know. */
export function rowOfDataFile(path: Path): DataFileRow | null {
  matchers ??= DATA_FILES.map((row) => [
    new RegExp(`^(?:${row.patterns.map(expressionOf).join('|')})`),
    row,
  ]);
  return matchers.find(([matcher]) => matcher.test(path))?.[1] ?? null;
}

function expressionOf(pattern: string): string {
  const names = pattern.replaceAll('.', '\\.').replaceAll('*', '[^/]*');
  return pattern.endsWith('/') ? names : `${names}$`;
}

/** A file that may be somebody's only copy counts as `aside`, wherever it is. */
export function partOfDataFile(path: Path): DataPart {
  const row = rowOfDataFile(path);
  if (row === null || row.leftover !== undefined) return 'other';
  if (row.purge.startsWith('report')) return 'aside';
  return DATA_PARTS.find((part) => path.startsWith(`${part}/`)) ?? 'other';
}
