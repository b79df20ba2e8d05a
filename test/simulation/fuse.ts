/**
 * Ends a simulated process at its n-th step that has an outside effect: a write to the disk, or a
 * change of the index or of a file. `test/sim/disk.ts` decides which data is lost.
 */

/** Thrown in all code of a dead process. Code must not catch it and continue. */
export class Dead extends Error {
  constructor() {
    super('the process was ended here');
  }
}

export class Fuse {
  private left = Infinity;
  private dead = false;
  private onBlow: () => void = () => undefined;

  /** Ends the process at the n-th step from now and calls `onBlow` in the middle of it. */
  arm(steps: number, onBlow: () => void): void {
    this.left = steps;
    this.onBlow = onBlow;
  }

  /** Makes an armed fuse blow at the n-th step from now instead. False if it isn't armed. */
  reset(steps: number): boolean {
    if (this.left === Infinity) return false;
    this.left = steps;
    return true;
  }

  disarm(): void {
    this.left = Infinity;
  }

  /** Records that the process died for another reason. */
  end(): void {
    this.dead = true;
  }

  /** Counts a step that happens completely or not at all. */
  burn(): void {
    this.check();
    this.left -= 1;
    if (this.left > 0) return;
    this.dead = true;
    this.onBlow();
    throw new Dead();
  }

  /** Throws if the process is dead. */
  check(): void {
    if (this.dead) throw new Dead();
  }

  /** Counts a write after it is visible. The process may die before the write is acknowledged. */
  write(acknowledge: () => void): void {
    try {
      this.burn();
    } catch (error) {
      if (error instanceof Dead) return;
      throw error;
    }
    acknowledge();
  }
}
