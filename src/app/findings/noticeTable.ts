/** The table of notices: for each JSON field its sentence, who gets it, and where it waits until then. */
import { orNull, type Advice } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { printText, say, named, type UserText } from '../../core/phrase.js';
import { claimedByOthers, type ClaimedFile } from '../../tree/commit/claimedFiles.js';
import {
  markPrivacyChangesTold,
  privacyChanges,
  privacyAdvice,
} from '../../tree/commit/privacyChanges.js';
import { markTakenOutTold } from '../../tree/history/takenOut.js';
import { markKeptBackTold, untoldKeptBack } from '../../tree/private/keptBack.js';
import { KEEP_OUTSIDE_LINKS, MAKE_LINK_AGAIN } from '../../tree/scan/refuse.js';
import { isNamedLikeIgnoreFile } from '../../tree/write/unwrittenLinks.js';
import { explainLookalike } from '../../tree/scan/temporaryNames.js';
import { unsyncedTest } from '../../tree/scan/unsynced.js';
import { unsyncedInWorkspace } from '../../tree/write/withheld.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { markClaimedTold } from '../results/claimedTold.js';
import { unwrittenText } from '../results/committed.js';
import { countWithNoun, pendingCommitName } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { healedText } from '../results/damage.js';
import type { Notices } from '../results/notices.js';
import { markOverridesTold, overriddenText, untoldOverrides } from '../results/overridden.js';
import { takenOutTexts, untoldTakenOut } from '../results/quarantined.js';
import {
  lackedLines,
  keepSaveHint,
  staleSaveResult,
  whatSaveLacks,
  type StaleSaveResult,
} from '../results/staleSave.js';
import { markConflictsTold, untoldConflicts } from '../trouble/newConflicts.js';
import { markPurgeNoticesTold, readPurgeNotices } from '../workspace/afterPurge.js';
import { markHealingTold } from '../workspace/healing.js';
import type { Repository } from '../workspace/repository.js';
import { secretAdvice } from '../workspace/secretQuestions.js';
import {
  markToldOnce,
  pathOfItem,
  readUntold,
  storeUntold,
  markHoldsTold,
} from '../workspace/untoldFile.js';
import type { OnceField, StoredField, StoredItem } from '../workspace/untoldFile.js';
import type { FindingKind } from './finding.js';
import { packageAdvice } from './packageAdvice.js';
import { type HeldPath, isKeptOutByRule } from '../../tree/paths/holds.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import { answerCommand } from '../../tree/commit/staleSavePolicy.js';
import { listStaleSaves } from '../../tree/text/staleSaveNotes.js';
import type { Replica } from '../../repo/replica.js';
import { failedRunAdvice, markRunsTold, untoldFailedRuns } from '../results/failedRuns.js';

interface NoticeSentence extends Advice {
  readonly subject?: string;
  /** Lines below the sentence. */
  readonly details?: readonly UserText[];
}

interface NoticeRecord<Value> {
  /** `mayWrite` lets it forget what has ended, so that the same cause is news again later. */
  untold(repository: Repository, mayWrite: boolean): Value | undefined | Promise<Value | undefined>;
  markTold(repository: Repository, told: Value): Promise<void>;
  /** Only for a notice that nothing records at its source. */
  keep?(repository: Repository, value: Value): Promise<void>;
}

export interface NoticeRow<Value> {
  /** Of the JSON value, for the help. Absent for a list of paths or sentences. */
  readonly shape?: string;
  /** Absent if both a commit and an exchange give it. */
  readonly only?: 'commit' | 'exchange';
  sentences(value: Value): readonly NoticeSentence[];
  /** Begins each line. By default `!`. */
  readonly mark?: string;
  /** Ends a list that is cut after ten lines. Without this, all lines are shown. */
  readonly more?: (count: number) => UserText;
  /** By default, it is a line of the result's text. `note` is the field of a sync's result. */
  readonly place?: 'stderr' | 'note';
  /** By default, `--quiet` doesn't print it. `failure` prints it with the exit code that it causes. */
  readonly quiet?: 'stderr' | 'failure';
  /** True if a scheduled run prints its result for this, which cron then mails. */
  readonly isMailed?: true;
  /** Makes it a notice that is given once, by the first command that writes it. */
  readonly record?: NoticeRecord<Value>;
  /** `wn status` lists it as this until it is told. Absent if its cause has a finding anyway. */
  readonly untoldAs?: FindingKind;
}

export type NoticeField = keyof Notices;

function each<Item>(word: (item: Item) => NoticeSentence) {
  return (items: readonly Item[]) => items.map((item) => word(item));
}

/** A record in the shared file. `stillTrue` leaves out what has ended before anybody was told. */
function shared<Item extends StoredItem>(
  field: StoredField,
  stillTrue: (repository: Repository) => (path: string) => boolean,
): NoticeRecord<readonly Item[]> {
  return {
    async untold(repository, mayWrite) {
      const stored = readUntold(repository.replica, field) as readonly Item[];
      const isTrue = stored.length > 0 && stillTrue(repository);
      const untold = isTrue ? stored.filter((item) => isTrue(pathOfItem(item))) : [];
      if (mayWrite) await storeUntold(repository.replica, field, untold, stored);
      return untold;
    },
    keep: ({ replica }, items) => storeUntold(replica, field, items),
    markTold: ({ replica }, told) => storeUntold(replica, field, [], told),
  };
}

/** Like `shared`, for a cause that lasts, and that later commits must not store again. */
function oncePerPath<Item extends StoredItem>(
  field: OnceField,
  stillTrue: (repository: Repository) => (path: string) => boolean,
): NoticeRecord<readonly Item[]> {
  return {
    ...shared<Item>(field, stillTrue),
    markTold: ({ replica }, told) => markToldOnce(replica, field, told),
  };
}

/** Remembers a told path until no rule names it, so that a later rule is news again. */
function unsyncedRecord(): NoticeRecord<readonly string[]> {
  const record = shared<string>('unsynced', ({ work }) => {
    const isUnsynced = unsyncedTest(work.dir);
    return (path) => isUnsynced({ path, type: 'file' });
  });
  return {
    ...record,
    async untold(repository, mayWrite) {
      const { replica, work } = repository;
      const told = mayWrite ? readUntold(replica, 'unsyncedTold').map(pathOfItem) : [];
      if (told.length > 0) {
        const tests = [unsyncedTest(work.dir), unsyncedInWorkspace({ replica, dir: work.dir })];
        const ended = told.filter((path) => !tests.some((test) => test({ path, type: 'file' })));
        await storeUntold(replica, 'unsyncedTold', [], ended);
      }
      return record.untold(repository, mayWrite);
    },
    async markTold(repository, told) {
      await record.markTold(repository, told);
      await storeUntold(repository.replica, 'unsyncedTold', told);
    },
  };
}

/** The history has the drops, so the record only has the ids of those that were told. */
function droppedLinesRecord(): NoticeRecord<readonly StaleSaveResult[]> {
  const untoldDrops = (replica: Replica) => {
    const told = new Set(readUntold(replica, 'dropsTold').map(pathOfItem));
    const ended = new Set(told);
    const saves = listStaleSaves(replica, (id) => (ended.delete(id), !told.has(id)));
    const drops = saves.filter(({ note }) => note.kind === 'dropped');
    return { drops, ended: [...ended] };
  };
  return {
    async untold({ replica }, mayWrite) {
      const { drops, ended } = untoldDrops(replica);
      if (mayWrite) await storeUntold(replica, 'dropsTold', [], ended);
      return drops.map((save) => staleSaveResult(replica, save));
    },
    markTold({ replica }, told) {
      const paths = new Set(told.map(({ path }) => path));
      const { drops } = untoldDrops(replica);
      const ids = drops.flatMap(({ id, path }) => (paths.has(path) ? id : []));
      return storeUntold(replica, 'dropsTold', ids);
    },
  };
}

/** Reads only the paths, because the hint depends on where the next command runs. */
function lookalikesRecord(): NoticeRecord<readonly HeldPath[]> {
  const record = oncePerPath<HeldPath>(
    'temporaryNames',
    ({ replica, work }) =>
      (path) =>
        replica.view.entry(path) === null && orNull(() => work.dir.stat(path)) !== null,
  );
  return {
    untold: async (repository, mayWrite) =>
      (await record.untold(repository, mayWrite))?.map(({ path }) => explainLookalike(path)),
    markTold: (repository, told) => record.markTold(repository, told),
  };
}

const WHY = '[{path, reason, why, repair?}]';
const PATHS_NAMED_MAX = 10;
const WINDOWS_NAMES_SHOWN = 3;
const withReason = each<SkippedPath>(({ path, why }) => ({ message: say`${path}: ${why}` }));

/** The files of a pending commit share a sentence. `keptOut` has those of the user's own rules. */
function heldPathSentences(refused: readonly HeldPath[]): readonly NoticeSentence[] {
  const paths = refused.filter((held) => !isKeptOutByRule(held));
  const pendingLines = paths.flatMap(({ pending }) => pending ?? []);
  return [
    ...withReason(paths.filter(({ pending }) => pending === undefined)),
    ...[...Map.groupBy(pendingLines, (line) => printText(line)).values()].map((lines) => ({
      message: say`${countWithNoun(lines.length, 'file')}: ${lines[0]!}`,
    })),
  ];
}

/** In the order of the output. */
export const NOTICES: { readonly [Field in NoticeField]-?: NoticeRow<Required<Notices>[Field]> } = {
  late: {
    sentences: each((path) => ({
      message: `${path} was saved without changes that had arrived meanwhile, so the lines were restored`,
      repair: keepSaveHint(path),
    })),
    mark: '',
    isMailed: true,
  },
  staleSaves: {
    shape: '[{path, kind, added, removed, hint, savedBy?}]',
    sentences: each(({ path, added, removed, hint, savedBy }) => ({
      message: `${path} ${whatSaveLacks(savedBy)}${savedBy ? '' : ', and is committed as it is'}`,
      details: [
        ...lackedLines(removed, added),
        ...(hint ? [say`to restore the lines: ${hint}`] : []),
        say`to keep ${savedBy ? 'that' : 'your'} save: ${answerCommand(path, 'keep')}`,
      ],
    })),
    more: (count) => say`${count} more; to list all: ${wn('conflicts')}`,
    isMailed: true,
    record: droppedLinesRecord(),
  },
  reverted: {
    shape: '[{path, commit}]',
    sentences: (files) =>
      [...Map.groupBy(files, ({ commit }) => commit)].map(([commit, ofCommit]) => {
        const paths = ofCommit.map(({ path }) => path);
        return {
          message: `older files were copied in, so the commit takes back changes of another device: ${firstFew(paths, PATHS_NAMED_MAX)}`,
          repair: say`if you didn’t mean that, undo the whole commit: ${wn('undo', [commit.slice(0, 10)])}`,
        };
      }),
    quiet: 'stderr',
    record: shared('reverted', () => () => true),
    untoldAs: 'reverted',
  },
  mismatched: {
    sentences: each((path) => ({
      message: `a bug in wn nearly changed ${path}; the commit took the file as it is on disk`,
      subject: path,
      repair: 'please report this, with the output of: wn --version',
    })),
    more: (count) => `the same for ${countWithNoun(count, 'more file')}`,
    quiet: 'stderr',
    isMailed: true,
    record: shared('mismatched', () => () => true),
    untoldAs: 'caught_bug',
  },
  refused: {
    shape:
      '[{path, reason, why, repair?, guard?, looksLike?, outdated?, renamedTo?, lasting?, reported?, pending?, waitsFor?}]',
    sentences: heldPathSentences,
    mark: 'left out',
    more: (count) => say`${count} more; to list all: ${wn('status', { json: true })}`,
    quiet: 'failure',
  },
  keptOut: {
    shape: '[as refused]',
    sentences: each(({ path, why }) => ({ message: say`left out ${path}: ${why}` })),
    mark: '',
    more: (count) => `the same for ${countWithNoun(count, 'more path')}`,
    quiet: 'stderr',
    isMailed: true,
    // Each commit finds these again, so only the told ones need a record.
    record: {
      untold: () => undefined,
      markTold: ({ replica }, told) => markHoldsTold(replica, told),
    },
  },
  fromPending: {
    shape: '[{message, files, left}]',
    sentences: each(({ message, files, left }) => {
      const name = pendingCommitName(message);
      const taken = firstFew(files, PATHS_NAMED_MAX);
      if (left.length === 0) return { message: `this ends ${name} of ${taken}` };
      const rest = firstFew(left, PATHS_NAMED_MAX);
      return { message: `this splits ${name}: it commits ${taken} without ${rest}` };
    }),
    place: 'stderr',
  },
  ignored: { shape: WHY, only: 'commit', sentences: withReason, mark: 'left out' },
  keptBack: {
    shape: WHY,
    sentences: withReason,
    mark: 'kept back',
    more: (count) => say`${count} more; to list all: ${wn('status', { json: true })}`,
    isMailed: true,
    record: {
      untold: ({ replica }) => untoldKeptBack(replica.ports.storage),
      markTold: ({ replica }, told) => markKeptBackTold(replica.ports.storage, told),
    },
  },
  temporaryNames: {
    shape: WHY,
    sentences: withReason,
    mark: 'ignored',
    more: (count) => `the same for ${countWithNoun(count, 'more path')}`,
    isMailed: true,
    record: lookalikesRecord(),
  },
  privacyChanges: {
    shape: '[{path, isPrivate, hint}]',
    sentences: each(privacyAdvice),
    more: (count) => `the same for ${countWithNoun(count, 'more path')}`,
    isMailed: true,
    record: {
      untold: ({ replica }) => privacyChanges(replica),
      markTold: ({ replica }, told) => markPrivacyChangesTold(replica, told),
    },
  },
  otherOwners: {
    shape: '[{path, first}]',
    sentences: each(({ first }) => ({
      message: `${first} belongs to another account; a restore here gives such files their owners back, but on other machines they belong to the account that runs wn`,
    })),
    record: oncePerPath('otherOwners', () => () => true),
    untoldAs: 'other_owner',
  },
  outsideLinks: {
    sentences: (paths) =>
      [...Map.groupBy(paths, isNamedLikeIgnoreFile)].map(([isIgnoreFile, links]) =>
        isIgnoreFile
          ? {
              message: `an ignore file must not be a link that may lead out of the workspace, so this copy lacks ${firstFew(links)}`,
              repair: 'on the device that has the link, replace it with a file',
            }
          : {
              message: `this copy doesn’t keep links that may lead out of the workspace, so it lacks ${firstFew(links)}`,
              repair: say`if a link has .. after a name, ${MAKE_LINK_AGAIN}; to let members link to any file on this machine: ${KEEP_OUTSIDE_LINKS}`,
            },
      ),
    record: oncePerPath(
      'outsideLinks',
      ({ replica, work }) =>
        (path) =>
          replica.view.entry(path) !== null && orNull(() => work.dir.stat(path)) === null,
    ),
    isMailed: true,
    untoldAs: 'outside_link',
  },
  secrets: {
    shape: '[{path, looksLike}]',
    sentences: each((secret) => ({ subject: secret.path, ...secretAdvice(secret) })),
    quiet: 'stderr',
    isMailed: true,
  },
  packages: {
    shape: '[{path, line}]',
    sentences: (folders) => packageAdvice(folders, 'committed'),
    more: (count) => `the same for ${countWithNoun(count, 'more folder')}`,
    isMailed: true,
    record: oncePerPath('packages', ({ replica, work }) => {
      const isUnsynced = unsyncedTest(work.dir);
      return (path) => replica.view.entry(path) !== null && !isUnsynced({ path, type: 'folder' });
    }),
    untoldAs: 'committed_packages',
  },
  windowsNames: {
    sentences: (paths) => [
      {
        message: `Windows can’t write ${firstFew(paths, WINDOWS_NAMES_SHOWN)}, because it allows none of : ? * " < > | in a name`,
        repair: `other systems get ${paths.length === 1 ? 'it' : 'them'} as usual`,
      },
    ],
    record: shared(
      'windowsNames',
      ({ replica }) =>
        (path) =>
          replica.view.entry(path) !== null,
    ),
    untoldAs: 'windows_name',
  },
  unwritten: {
    shape: WHY,
    sentences: each((skipped) => ({
      message: unwrittenText(skipped),
      repair: 'each commit or pull tries again',
    })),
    more: (count) => say`${count} more; to list all: ${wn('status', { all: true })}`,
    quiet: 'failure',
  },
  unsynced: {
    sentences: each((path) => ({
      subject: path,
      message: say`${named(path)} no longer syncs, because .wnignore names it; each device keeps its own version`,
    })),
    mark: '',
    more: (count) => `${count} more that .wnignore names`,
    record: unsyncedRecord(),
    untoldAs: 'stopped_syncing',
  },
  invalid: {
    shape: '[{path, code, why}]',
    sentences: each(({ path, code, why }) => ({ message: `${path}: ${code}: ${why}` })),
  },
  clashing: {
    only: 'commit',
    sentences: each((path) => ({
      message: `somebody else changed the same place of ${path}`,
      repair: say`see both versions: ${wn('conflicts', [workspacePath(path)])}`,
    })),
  },
  overridden: {
    shape: '[{path, kind, wanted, by, byName, hint}]',
    sentences: each((change) => ({ message: say`${overriddenText(change)}: ${change.hint}` })),
    more: (count) => say`${count} more: ${wn('conflicts')}`,
    record: { untold: untoldOverrides, markTold: markOverridesTold },
  },
  takenOut: {
    shape: '{paths, by, toCheck?}',
    only: 'exchange',
    sentences: takenOutTexts,
    quiet: 'stderr',
    isMailed: true,
    record: {
      untold: ({ replica }) => untoldTakenOut(replica, 'output'),
      markTold: ({ replica }) => markTakenOutTold(replica, 'output'),
    },
  },
  claimed: {
    shape: '[{path, owner, ownerName}]',
    sentences: each(({ path, owner, ownerName }) => {
      const who = deviceNameOrShortKey(owner, ownerName);
      const message = say`you changed ${named(path)}, which ${who} has claimed`;
      return { subject: path, message, repair: `your change counts, so tell ${who}` };
    }),
    more: (count) => countWithNoun(count, 'more claimed file'),
    record: {
      ...shared<ClaimedFile>('claimed', ({ replica }) => {
        const claimed = claimedByOthers(replica, replica.index.claimedNodes());
        return (path) => claimed.some((file) => file.path === path);
      }),
      markTold: ({ replica }, told) => markClaimedTold(replica, told),
    },
    untoldAs: 'changed_claimed',
  },
  conflicted: {
    shape: '[{path, kind, field?, line?}]',
    only: 'exchange',
    sentences(files) {
      const paths = files.map(({ path }) => path);
      const [s, args] = paths[1] ? ['s', [] as const] : ['', [workspacePath(paths[0]!)] as const];
      const message = `new conflict${s} in ${firstFew(paths, PATHS_NAMED_MAX)}; no version is lost`;
      return [{ message, repair: say`to choose: ${wn('conflicts', args)}` }];
    },
    // A script goes on reading those files.
    place: 'stderr',
    quiet: 'stderr',
    record: { untold: untoldConflicts, markTold: markConflictsTold },
  },
  failedRuns: {
    shape: '[{job, trigger, number, revision, repairedBy?}]',
    only: 'exchange',
    sentences: each(failedRunAdvice),
    more: (count) => say`${count} more; to list all: ${wn('job list', { state: 'failed' })}`,
    quiet: 'stderr',
    isMailed: true,
    record: {
      untold: ({ replica }, mayWrite) => untoldFailedRuns(replica, mayWrite),
      markTold: ({ replica }, told) => markRunsTold(replica, told),
    },
    untoldAs: 'failed_run',
  },
  purged: {
    only: 'exchange',
    sentences: each((message) => ({ message })),
    place: 'note',
    quiet: 'stderr',
    record: {
      untold: ({ replica }) => readPurgeNotices(replica),
      markTold: ({ replica }, told) => markPurgeNoticesTold(replica, told),
    },
    untoldAs: 'purged_edits',
  },
  healed: {
    shape: '{commits, chunks, others, storages?}',
    only: 'exchange',
    sentences: (counts) => [{ message: healedText(counts) }],
    place: 'note',
    isMailed: true,
    record: {
      untold: ({ replica }) => replica.knownDamage.state.unreported ?? undefined,
      markTold: ({ replica }) => markHealingTold(replica),
    },
    untoldAs: 'healed',
  },
};

export const NOTICE_ROWS = Object.entries(NOTICES) as readonly [NoticeField, NoticeRow<unknown>][];

/** For the help. `always` are the fields that the result has even if they are empty. */
export function noticesShape(of: 'commit' | 'exchange', ...always: readonly NoticeField[]): string {
  return NOTICE_ROWS.filter(([, { only = of }]) => only === of)
    .map(
      ([field, { shape }]) =>
        field + (always.includes(field) ? '' : '?') + (shape ? `: ${shape}` : ''),
    )
    .join(', ');
}
