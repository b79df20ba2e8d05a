/** A peer that knows the format but breaks the rules, for tests of the real answering side. */
import assert from 'node:assert/strict';
import { runSync, type SyncReport } from '../../src/sync/driver.js';
import type { SyncMode } from '../../src/sync/session/frames.js';
import { inMemoryChannelPair } from '../../src/sync/inProcess.js';
import type { CommitRun } from '../../src/sync/session/store.js';
import { seededRng, settle, TestClock } from './channels.js';
import type { MemoryStore } from './memory-store.js';
import { Speaker } from './speaker.js';
import { workspaceOf } from './workspace.js';

/** Sends any messages as the dialler to a real answering side. */
export class Attacker extends Speaker {
  readonly report: Promise<SyncReport>;

  constructor(
    readonly self: MemoryStore,
    readonly victim: MemoryStore,
  ) {
    const [near, far] = inMemoryChannelPair();
    const { workspace, device } = self;
    super(near, { workspace, device, credential: self.credential() });
    const ports = { clock: new TestClock(), rng: seededRng(1) };
    this.report = runSync(victim, far, ports, { mode: 'answer' });
  }

  async greet(mode: SyncMode = 'sync'): Promise<void> {
    this.hello({ mode });
    await settle();
  }

  async open(mode: SyncMode = 'sync'): Promise<void> {
    await this.greet(mode);
    this.send({ type: 'have', basis: null, logs: [], last: true });
    await settle();
  }

  /**
   * Waits until the answering side gives up and checks the reason. Hangs up first, in case it waits
   * for more.
   */
  async refused(why: RegExp): Promise<SyncReport> {
    await settle();
    const spoken = this.heard.at(-1);
    await this.channel.close();
    const report = await this.report;
    assert.match(report.error?.message ?? 'no error', why);
    assert.ok(spoken?.type === 'error', 'the peer is told');
    assert.doesNotMatch(spoken.text, /\//, 'and nothing of this machine');
    return report;
  }
}

export function attack(): Attacker {
  const [a, b] = workspaceOf(['a', 'b']);
  assert.ok(a !== undefined && b !== undefined);
  b.commit();
  return new Attacker(a, b);
}

export function runsOf(store: MemoryStore): readonly CommitRun[] {
  return [...store.since([])];
}

export const NOBODY = {
  dev: '11'.repeat(32),
  epoch: '22'.repeat(8),
  prev: null,
  cap: null,
} as const;
