/** Keeps the conflicts file and the notifications of a live workspace current. */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { adviceText, orNull, WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { privacyChanges, privacyAdvice } from '../../tree/commit/privacyChanges.js';
import { conflictsOfFile, listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import type { LiveProblem } from '../live/problems.js';
import { takenOutTexts, untoldTakenOut } from '../results/quarantined.js';
import { checkWorkspaceIsThere } from '../workspace/location.js';
import { noteOf } from './conflictNotes.js';
import { updateConflictsFile } from './conflictsFile.js';
import {
  notify,
  notifyOfConflicts,
  notifyOfProblems,
  notifyOfTakenOut,
  type RecordedProblem,
} from './notifications.js';
import { isAboutSave } from './questions.js';

/** The delay after a change, so that sending and writing it come first. */
const CHANGE_DELAY_MS = 100;
/** The pause after an update is at least this many times its duration, for many conflicts. */
const PAUSE_FACTOR = 10;
/** The interval for looking for a tick, while the file exists. */
const TICK_POLL_MS = 500;
const RETRY_MS = 2_000;
/** Problems that arise together share a notification. */
const PROBLEM_DELAY_MS = 500;
/** The interval for checking whether a problem has lasted long enough, or is gone for good. */
const PROBLEM_POLL_MS = 60_000;

/** Every process that commits saves has one, because a save may close a conflict unseen. */
export class ConflictWatch {
  /** Called when a question about a held change or file is gone. */
  onAnswered = (): void => undefined;
  private holdKeys: readonly string[] = [];
  private readonly task: BackgroundTask;
  private isStale = true;
  private seenFile = '';
  private pausedUntilMs = -Infinity;
  private notedKeys: ReadonlySet<string> = new Set();
  private typedOver = 0;

  /** `onTypedOver` is called when an edit has closed a conflict, or the user has dismissed one. */
  constructor(
    private readonly live: LiveWorkspace,
    private readonly onTypedOver = (): void => undefined,
  ) {
    this.task = live.start(() => this.updateIfDue());
    live.signal.addEventListener(
      'abort',
      live.subscribe(() => this.refresh()),
    );
    live.problems.listen(() => this.refresh());
  }

  refresh(): void {
    this.isStale = true;
    this.task.schedule(CHANGE_DELAY_MS);
  }

  /**
   * Call this within `live.write`, before a commit of these files, by default of all. The commit
   * could close a conflict that has only just arrived, and no device would ever show it. Throws
   * `busy` if the commit should wait. A conflicts file that can't be written stops no commit.
   */
  async noteBeforeCommit(paths?: readonly string[]): Promise<void> {
    const { replica } = this.live.repository;
    const conflicts = paths?.flatMap((path) => conflictsOfFile(replica, path));
    const isNoted = (each: Conflict): boolean => this.notedKeys.has(noteOf(replica, each).key);
    if ((conflicts ?? listConflicts(replica)).every(isNoted)) return;
    this.task.schedule(CHANGE_DELAY_MS);
    const error = await this.update().catch(rethrowIfBug);
    if (error?.code === 'busy') throw error;
  }

  /** Returns the time until the next look. */
  private async updateIfDue(): Promise<number | undefined> {
    const { live } = this;
    const startMs = live.context.clock.monotonicMs();
    if (startMs < this.pausedUntilMs) return this.pausedUntilMs - startMs;
    const file = JSON.stringify(orNull(() => live.repository.work.dir.stat(CONFLICTS_FILE)));
    if (this.isStale || file !== this.seenFile) {
      [this.isStale, this.seenFile] = [false, file];
      if ((await live.write(() => this.update()).catch(rethrowIfBug)) instanceof WnError) {
        this.isStale = true;
        return RETRY_MS;
      }
    }
    return this.notedKeys.size > 0 ? TICK_POLL_MS : undefined;
  }

  private async update(): Promise<void> {
    const { live } = this;
    const { context, repository } = live;
    checkWorkspaceIsThere(repository.location);
    const beganMs = context.clock.monotonicMs();
    const update = await updateConflictsFile(repository);
    const tookMs = context.clock.monotonicMs() - beganMs;
    this.pausedUntilMs = beganMs + Math.min(RETRY_MS, PAUSE_FACTOR * tookMs);
    this.notedKeys = new Set([...update.notes, ...update.questions].map(({ key }) => key));
    if (this.holdKeys.some((key) => !this.notedKeys.has(key))) this.onAnswered();
    this.holdKeys = update.questions.filter((each) => !isAboutSave(each)).map(({ key }) => key);
    const typedOver = update.notes.filter(({ isTypedOver }) => isTypedOver).length;
    if (typedOver !== this.typedOver) this.onTypedOver();
    this.typedOver = typedOver;
    if (update.hasCommitted) live.shared.announce();
    // The desktop may take seconds to answer.
    notifyOfConflicts(context, repository, update).catch((error: unknown) => live.fail(error));
  }
}

/** Tells the user at the desktop, and by `log`, when a revocation takes work out of the files. */
export function watchTakenOut(live: LiveWorkspace, log: (text: string) => unknown): void {
  const { context, repository } = live;
  const task = live.start(async () => {
    const takenOut = await live.read(() => untoldTakenOut(repository.replica, 'desktop'));
    if (takenOut !== undefined) {
      for (const text of takenOutTexts(takenOut)) await log(printText(adviceText(text)));
      await notifyOfTakenOut(context, repository, takenOut);
    }
    // Another process may write the files.
    return PROBLEM_POLL_MS;
  });
  repository.voided.onTakenOut = () => task.schedule(PROBLEM_DELAY_MS);
}

/** Tells the user at the desktop, and by `log`, when a save has changed the private bit of a stored path. */
export function watchPrivacyChanges(live: LiveWorkspace, log: (text: UserText) => unknown): void {
  const { context, repository } = live;
  let reported = new Set(privacyChanges(repository.replica).map(({ path }) => path));
  const task = live.start(async () => {
    const paths = await live.read(() => privacyChanges(repository.replica));
    const [first, ...others] = paths.filter(({ path }) => !reported.has(path));
    reported = new Set(paths.map(({ path }) => path));
    if (first === undefined) return undefined;
    const more = others.length > 0 ? say`; ${wn('status')} lists ${others.length} more` : '';
    const text = say`${printText(adviceText(privacyAdvice(first)))}${more}`;
    await log(text);
    await notify(context, repository, text);
    return undefined;
  });
  live.signal.addEventListener(
    'abort',
    live.subscribe(() => task.schedule(PROBLEM_DELAY_MS)),
  );
}

/** `findIsolation` is asked once a minute, since that problem arises without any event. */
export function watchProblems(live: LiveWorkspace, findIsolation: () => LiveProblem | null): void {
  const { context, repository, problems } = live;
  let record: readonly RecordedProblem[] | undefined;
  const task = live.start(async () => {
    const isolation = await live.read(findIsolation);
    const all = isolation === null ? problems.all : [...problems.all, isolation];
    const next = await notifyOfProblems(context, repository, 'up', all, record).catch(rethrowIfBug);
    if (!(next instanceof WnError)) record = next;
    return PROBLEM_POLL_MS;
  });
  problems.listen(() => task.schedule(PROBLEM_DELAY_MS));
}
