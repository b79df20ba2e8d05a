/** What doesn't work in a live workspace now. Background work sets a problem, and clears it again. */
import type { WnError } from '../../core/errors.js';
import { Listeners } from '../../core/listeners.js';
import type { UserText } from '../../core/phrase.js';
import type { Clock } from '../../core/ports.js';

export type LiveProblemKind =
  /** A mass change or a switch of Git branches waits for the user. */
  | 'held_back'
  /** A path isn't committed. */
  | 'left_out'
  | 'commit'
  /** Received changes can't be written to the files. */
  | 'files'
  | 'remote'
  /** No other device was reached for long. Only for notifications. */
  | 'isolated'
  /** One way to reach other devices doesn't work. */
  | 'way';

export interface LiveProblem {
  readonly kind: LiveProblemKind;
  /** The path, remote or way that it concerns. Empty if it concerns the workspace. */
  readonly subject: string;
  readonly message: string;
  readonly hint?: UserText;
  /** Present if `hooks.check` has refused the commit. */
  readonly isByCheck?: true;
  /** The wall clock's time since which the subject has had a problem of this kind. */
  readonly sinceMs: number;
}

export class LiveProblems {
  private readonly problems = new Map<string, LiveProblem>();
  private readonly listeners = new Listeners<[LiveProblem | null]>();

  constructor(private readonly clock: Clock) {}

  get all(): readonly LiveProblem[] {
    return [...this.problems.values()];
  }

  subjectsOf(kind: LiveProblemKind): readonly string[] {
    return this.all.filter((problem) => problem.kind === kind).map(({ subject }) => subject);
  }

  /** Null clears the problem. */
  set(
    kind: LiveProblemKind,
    subject: string,
    error: (Pick<WnError, 'message' | 'hint'> & { readonly code?: string }) | null,
  ): void {
    const key = `${kind} ${subject}`;
    const before = this.problems.get(key);
    if (before?.message === error?.message) return;
    if (error === null) this.problems.delete(key);
    else {
      const { message, hint } = error;
      const sinceMs = before?.sinceMs ?? this.clock.wallMs();
      const byCheck = error.code === 'check_failed' && { isByCheck: true as const };
      this.problems.set(key, {
        kind,
        subject,
        message,
        ...(hint && { hint }),
        ...byCheck,
        sinceMs,
      });
    }
    this.listeners.notify(this.problems.get(key) ?? null);
  }

  /**
   * The listener gets a problem that is new or has a new message, and null when one is solved.
   * Returns a function that stops the calls.
   */
  readonly listen = this.listeners.add;
}
