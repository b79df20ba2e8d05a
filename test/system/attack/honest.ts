/** A member who keeps committing and syncing during an attack. */
import type { Device } from '../../support/device.js';

/** A test's own commands in this copy hold its lock while they check a flood's entries. */
const PATIENCE = ['--lock-timeout', '100s'];

export class Honest {
  private stopped = false;
  private syncs = 0;
  private slowestMs = 0;
  private readonly working: Promise<void>;

  constructor(private readonly device: Device) {
    this.working = this.work();
    // `finish` reports the error. Without this handler, Node would report an unhandled rejection
    // before that.
    this.working.catch(() => undefined);
  }

  private async work(): Promise<void> {
    do {
      this.device.write('honest.md', `round ${this.syncs}\n`);
      await this.device.json(['commit', ...PATIENCE]);
      const startedMs = performance.now();
      await this.device.json(['sync', ...PATIENCE]);
      this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
      this.syncs += 1;
    } while (!this.stopped);
  }

  /** Throws if anything went wrong for this member. Otherwise returns how well it was served. */
  async finish(): Promise<string> {
    this.stopped = true;
    await this.working;
    return `${this.syncs} syncs of another member meanwhile, the slowest ${Math.round(this.slowestMs)} ms`;
  }
}
