/** When a soak acts. It chooses the moment of a kill by the command's last duration. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Seeded } from '../../sim/random.js';

/** Most of the time before this is spent starting the process. */
const FROM_MS = 60;
/** Assumed duration until a command has completed once. */
const USUAL_MS = 800;

export class Moments {
  private readonly tookMs = new Map<string, number>();

  /** Returns a random moment of the command, in milliseconds after its start. */
  next(command: string, random: Seeded): number {
    return FROM_MS + random.float() * (this.tookMs.get(command) ?? USUAL_MS);
  }

  /** Waits for a random moment of a command that runs until `end`. Returns false if it ends before. */
  async meet(command: string, end: Promise<unknown>, random: Seeded): Promise<boolean> {
    const startedMs = performance.now();
    const moment = new Promise((resolve) => {
      setTimeout(resolve, this.next(command, random), true);
    });
    const isMet = (await Promise.race([moment, end.then(() => false)])) === true;
    if (!isMet) this.ended(command, performance.now() - startedMs);
    return isMet;
  }

  /** Records the duration of a completed command. */
  ended(command: string, ms: number): void {
    this.tookMs.set(command, ms);
  }
}

/** `dueMs` is a time of `performance.now()`. Node.js warns of a negative wait. */
export function pauseUntil(dueMs: number): Promise<void> {
  return pause(Math.max(0, dueMs - performance.now()));
}
