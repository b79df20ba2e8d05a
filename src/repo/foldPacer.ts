/**
 * Lets the event loop turn during a long fold. A peer hangs up on a process that hasn't answered for
 * half a minute, and an anchor's other callers would wait as long.
 */
import type { ProgressPort } from '../core/progress.js';
import type { Clock } from '../core/ports.js';
import { timeSlicer } from '../core/retry.js';
import type { TextDocumentStore } from './fold/documents.js';
import type { CommitIntake } from './intake.js';

export class FoldPacer {
  /** Null if no pause is due. */
  pauseIfDue: () => Promise<void> | null = () => null;

  constructor(
    private readonly clock: Clock,
    private readonly intake: CommitIntake,
    private readonly documents: TextDocumentStore,
    private readonly progress: () => ProgressPort,
  ) {}

  /** Call it when the work begins, so that the idle time before doesn't count. */
  start(): void {
    this.pauseIfDue = timeSlicer(this.clock);
  }

  /** Updates the verdicts that the last commit or entry has changed. */
  async finishVerdicts(): Promise<void> {
    while (this.intake.rejudgeSome()) await this.pauseIfDue();
  }

  /** Merges the changed texts, which is the slow part of the next write of the index. */
  async mergeTexts(): Promise<void> {
    await this.finishVerdicts();
    const { documents } = this;
    for (let node; (node = documents.nextToSave()) !== undefined;) {
      const save = documents.saveIfChanged.bind(documents, node);
      if (documents.isLongMerge(node)) await this.progress().killable('merging', save);
      else save();
      await this.pauseIfDue();
    }
    await this.pauseIfDue();
  }
}
