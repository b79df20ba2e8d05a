/**
 * Limits the work that one run does beyond what it was asked for: reading its copy, its decisions
 * and its remotes again, and making starting points. The unit is the work of reading one byte again.
 */

const MIB = 1024 ** 2;

const BUDGET_BYTES = {
  /** A person, a script or the other side of a sync waits. */
  command: 16 * MIB,
  /** A run of `wn schedule`, which must end before the next one. */
  schedule: 2_048 * MIB,
  /** `wn up` and anchors. */
  server: Infinity,
} as const;

export class UpkeepBudget {
  private leftBytes: number;

  constructor(readonly kind: keyof typeof BUDGET_BYTES) {
    this.leftBytes = BUDGET_BYTES[kind];
  }

  /** The most that the next task may use. That is half of the rest, so that no task starves. */
  get shareBytes(): number {
    return this.leftBytes / 2;
  }

  spend(bytes: number): void {
    this.leftBytes = Math.max(0, this.leftBytes - bytes);
  }
}
