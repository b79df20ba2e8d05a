/** An anchor with two members: one works normally, and one attacks it. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { OPEN_FILES_MAX } from '../../../src/core/limits.js';
import { Device, discard, scratch } from '../../support/device.js';
import { allow, AnchorProcess, eventually, type LogLine } from '../../support/anchor.js';
import { peakOf } from '../../support/usage.js';
import { Honest } from './honest.js';
import { Member, targetOf, type Target } from '../../support/hostileMember.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

/** An idle anchor uses about 75 MiB of this. */
export const MEMORY_MAX = 256 * 2 ** 20;

export class Stage {
  private constructor(
    readonly folder: string,
    readonly anchor: AnchorProcess,
    readonly target: Target,
    readonly desk: Device,
    readonly attacker: Device,
    readonly mallory: Member,
    private readonly honest: Honest,
    private readonly descriptorsBefore: number,
  ) {}

  /** With `votes`, the anchor and the desk decide strong commits. */
  static async set({ votes = false } = {}): Promise<Stage> {
    const folder = scratch();
    const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    const attacker = new InProcessDevice(join(folder, 'mallory'), 'mallory');
    fs.mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    const root = join(folder, 'anchor');
    fs.mkdirSync(root);
    const workspace = await allow(root, desk, join(folder, 'for-anchor'));
    const anchor = await AnchorProcess.start(root);
    const address = `${anchor.address}/${workspace}`;
    await desk.json(['remote', 'add', 'origin', address]);
    await desk.json(['sync']);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write,strong', '--via', address, '--out', ticket]);
    await desk.json(['sync']);
    await attacker.in(folder).json(['join', ticket, attacker.root]);
    attacker.write('m.md', 'harmless\n');
    await attacker.json(['commit']);
    await attacker.json(['sync']);
    if (votes) await desk.json(['anchors', 'add', anchor.address, '--timeout', '30s']);
    const mallory = await Member.of(attacker);
    const { descriptors } = anchor;
    const target = targetOf(anchor.address);
    // In the test's own process, the attack would hold up the honest member's commands.
    const honest = new Device(desk.root, desk.name);
    return new Stage(
      folder,
      anchor,
      target,
      honest,
      attacker,
      mallory,
      new Honest(honest),
      descriptors,
    );
  }

  /** Runs `attack` and returns the log line that explains the refusal. */
  async told(attack: () => Promise<unknown>, why: RegExp): Promise<LogLine> {
    const from = this.anchor.log().length;
    await attack();
    return eventually(`a line that says ${String(why)}`, () =>
      this.anchor
        .log()
        .slice(from)
        .find((line) => why.test(JSON.stringify(line))),
    );
  }

  /**
   * Throws if the other member wasn't served. Returns the measurements for it and for the anchor.
   */
  async finish(): Promise<{
    readonly peak: number;
    readonly descriptors: number;
    readonly text: string;
  }> {
    const served = await this.honest.finish();
    const { anchor, descriptorsBefore } = this;
    // Plus the files that a storage keeps open.
    const most = descriptorsBefore + OPEN_FILES_MAX + 2;
    await eventually('as many descriptors as before', () => anchor.descriptors <= most);
    const [peak, { descriptors }] = [peakOf(anchor.pid), anchor];
    const text = `at most ${Math.round(peak / 2 ** 20)} MiB, ${descriptors} descriptors in the end; ${served}`;
    return { peak, descriptors, text };
  }

  async strike(): Promise<void> {
    await this.honest.finish().catch(() => undefined);
    await this.anchor.stop('SIGKILL');
    discard(this.folder);
  }
}
