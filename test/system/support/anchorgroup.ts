/** A workspace whose consensus group consists of real anchors in separate processes. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type Device, discard, scratch } from '../../support/device.js';
import { AnchorProcess, eventually, type AnchorOptions } from '../../support/anchor.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

export interface MemberShown {
  readonly device: string;
  readonly address: string;
  readonly role: string;
  readonly state: string;
}

export class AnchorGroup {
  readonly folder = scratch();
  readonly desk: Device;
  readonly anchors: AnchorProcess[] = [];
  private roots = 0;

  private constructor(launcher: readonly string[]) {
    this.desk = new InProcessDevice(join(this.folder, 'desk'), 'desk').startedBy(launcher);
  }

  /**
   * Starts `count` voting anchors and creates tasks to claim. `launcher` is put before each of the
   * desk's commands.
   */
  static async begin(
    count: number,
    tasks: number,
    launcher: readonly string[] = [],
  ): Promise<AnchorGroup> {
    const group = new AnchorGroup(launcher);
    fs.mkdirSync(group.desk.root);
    for (let at = 1; at <= tasks; at++) {
      group.desk.write(`tasks/${at}.md`, `---\nstatus: todo\n---\nTask ${at}\n`);
    }
    await group.desk.json(['init', '--no-recovery-key']);
    await group.desk.json(['commit', '-m', 'import']);
    for (let at = 0; at < count; at++) await group.add();
    return group;
  }

  /** Starts another anchor and adds it as a voter. */
  async add(root?: string, options?: AnchorOptions): Promise<AnchorProcess> {
    const anchor = await this.start(root, options);
    await this.desk.json(['anchors', 'add', anchor.address, '--timeout', '30s']);
    return anchor;
  }

  /** Those that run, in the order of their start. Adds voters until there are `count`. */
  async running(count: number): Promise<readonly AnchorProcess[]> {
    for (;;) {
      const running = this.anchors.filter(({ isRunning }) => isRunning);
      if (running.length >= count) return running;
      await this.add();
    }
  }

  async start(
    root = join(this.folder, `anchor-${(this.roots += 1)}`),
    options: AnchorOptions = {},
  ): Promise<AnchorProcess> {
    fs.mkdirSync(root, { recursive: true });
    const anchor = await AnchorProcess.start(root, options);
    this.anchors.push(anchor);
    return anchor;
  }

  /** Restarts an anchor with the same root and address after it has ended. */
  async restart(anchor: AnchorProcess): Promise<AnchorProcess> {
    const again = await anchor.again();
    this.anchors[this.anchors.indexOf(anchor)] = again;
    return again;
  }

  /** Replaces the voter `old` by a new one, and shuts `old` down properly. */
  async replace(old: AnchorProcess): Promise<AnchorProcess> {
    const fresh = await this.add();
    const { address = '' } =
      (await this.members()).find((one) => one.address.startsWith(old.publicAddress)) ?? {};
    await this.desk.json(['anchors', 'remove', address, '--timeout', '30s']);
    assert.equal(await old.stop('SIGTERM'), 0, old.text);
    return fresh;
  }

  async members(): Promise<readonly MemberShown[]> {
    const { result } = await this.desk.json(['anchors', 'status', '--timeout', '2s']);
    return (result?.['members'] ?? []) as readonly MemberShown[];
  }

  /** Waits for a leader and returns it. */
  leader(): Promise<AnchorProcess> {
    return eventually('a leader', async () => {
      const leader = (await this.members()).find(({ state }) => state === 'leader');
      return this.anchors.find((one) => leader?.address.startsWith(one.publicAddress) === true);
    });
  }

  async clear(): Promise<void> {
    for (const anchor of this.anchors) {
      anchor.signal('SIGCONT');
      await anchor.stop('SIGKILL');
    }
    discard(this.folder);
  }
}
