/** The open steps of a script that only wait, and which of them the job's file shows. */
import { WnError } from '../../core/errors.js';
import type { WakeCondition } from '../model/job.js';
import { JOB_QUERIES_CHARS_MAX } from '../model/limits.js';
import type { WaitingStep } from './waits.js';

interface OpenQuestion {
  readonly step: number;
  readonly question: string;
}

/** By the number of the step. */
export class OpenWaits extends Map<number, WaitingStep> {
  private abandoned: ReadonlySet<number> = new Set();

  all(): readonly WaitingStep[] {
    return [...this.values()];
  }

  /** Sets the steps that the script no longer waits for. The script may wait for them again. */
  abandon(steps: readonly number[]): void {
    this.abandoned = new Set(steps);
  }

  /** If the script has abandoned all its waits, they still count: nothing else could resume it. */
  private wanted(): readonly WaitingStep[] {
    const wanted = this.all().filter(({ request }) => !this.abandoned.has(request.step));
    return wanted.length > 0 ? wanted : this.all();
  }

  /**
   * The open questions, in the order in which the job shows them. A later question comes before an
   * earlier one, because the engine can't notice every way to give up on a question. Questions that
   * the script asked together keep their order.
   */
  asks(): readonly OpenQuestion[] {
    const rank = ({ request }: WaitingStep): number => Number(this.abandoned.has(request.step));
    return this.all()
      .filter(({ for: wait }) => wait.kind === 'answer')
      .sort(
        (a, b) =>
          rank(a) - rank(b) ||
          b.request.fromMs - a.request.fromMs ||
          a.request.step - b.request.step,
      )
      .flatMap(({ request: { step }, for: wait }) =>
        wait.kind === 'answer' ? [{ step, question: wait.question }] : [],
      );
  }

  /** The question to show now. */
  get question(): string | null {
    const [first] = this.asks();
    const isWanted = this.wanted().some(({ request }) => request.step === first?.step);
    return isWanted ? (first?.question ?? null) : null;
  }

  /** The end of the earliest sleep. Infinity if there is none. */
  get dueMs(): number {
    const times = this.wanted().map(({ for: wait }) =>
      wait.kind === 'time' ? wait.dueMs : Infinity,
    );
    return Math.min(...times);
  }

  /** Throws `invalid` if the job's file can't hold the condition. */
  wakeCondition(): WakeCondition {
    const waits = this.wanted().map(({ for: wait }) => wait);
    const files = [
      ...new Set(waits.flatMap((wait) => (wait.kind === 'files' ? [wait.query] : []))),
    ];
    if (files.join().length > JOB_QUERIES_CHARS_MAX) {
      throw new WnError(
        'invalid',
        'it waits for too many queries at once; await some of them first',
      );
    }
    const jobs = waits.flatMap((wait) =>
      wait.kind === 'job' ? [[wait.name, wait.id] as const] : [],
    );
    return { question: this.question, files, jobs: Object.fromEntries(jobs) };
  }
}
