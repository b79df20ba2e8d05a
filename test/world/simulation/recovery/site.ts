/** Devices and CI jobs that draw numbers through anchors, which can be lost. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Answer } from '../../../commands/machine.js';
import type { SimCommand, SimMachine, SimWorld } from '../../world.js';

export const COUNTERS = ['build', 'release'] as const;
export type Counter = (typeof COUNTERS)[number];
export const BUCKET = 's3://bucket/state';

export class Site {
  readonly desk: SimMachine;
  readonly job: SimMachine;
  readonly anchors: readonly SimMachine[];
  readonly #running = new Map<SimMachine, { address: string; command: SimCommand }>();
  readonly #emptied = new Set<SimMachine>();

  private constructor(
    readonly world: SimWorld,
    anchors: number,
  ) {
    [this.desk, this.job] = [world.machine('desk'), world.machine('job')];
    this.anchors = Array.from({ length: anchors }, (_, at) => world.machine(`a${at + 1}`));
  }

  /** Without anchors, a bucket decides. */
  static async setUp(world: SimWorld, anchors = 1, hasBucket = anchors === 0): Promise<Site> {
    const site = new Site(world, anchors);
    const { desk } = site;
    desk.write('counters.md', '---\nbuild: 0\nrelease: 0\n---\n');
    desk.write('deploy.md', 'The lock.\n');
    await desk.ok('init', '--recovery-key', site.recoveryKey);
    await desk.ok('commit', '-m', 'start');
    if (hasBucket) await desk.ok('remote', 'add', 'store', BUCKET);
    for (const anchor of site.anchors) await site.start(anchor);
    await site.addAnchors();
    site.job.env.WN_TICKET = readFileSync(await site.ticket('job', 'write,strong'), 'utf8');
    return site;
  }

  get recoveryKey(): string {
    return join(this.world.root, 'recovery-key');
  }

  async ticket(name: string, rights: string, ...flags: string[]): Promise<string> {
    const file = join(this.world.root, `for-${name}`);
    await this.desk.ok('invite', '--act', rights, '--expires', '365d', '--out', file, ...flags);
    await this.desk.ok('sync');
    return file;
  }

  async join(name: string, rights: string, ...flags: string[]): Promise<SimMachine> {
    const machine = this.world.machine(name);
    await machine.ok('join', await this.ticket(name, rights, ...flags), '.');
    return machine;
  }

  async start(anchor: SimMachine): Promise<void> {
    this.#running.set(anchor, await anchor.serveAnchor());
  }

  async stop(anchor: SimMachine): Promise<void> {
    await this.#running.get(anchor)!.command.kill();
  }

  /** The anchors keep their keys, and nothing else. They stay off until they are added again. */
  async loseAnchors(lost = this.anchors): Promise<void> {
    for (const anchor of lost) {
      await this.stop(anchor);
      await anchor.reboot();
      const root = join(anchor.folder, 'root');
      for (const name of readdirSync(root).filter((one) => one.length > 40 || one === 'owner'))
        rmSync(join(root, name), { recursive: true });
      this.#emptied.add(anchor);
    }
  }

  async addAnchors(on = this.desk, anchors = this.anchors): Promise<void> {
    if (this.anchors.length === 0) await on.ok('sync').then(() => on.ok('anchors', 'add', 'store'));
    for (const anchor of anchors) if (this.#emptied.delete(anchor)) await this.start(anchor);
    for (const anchor of anchors) await on.ok('anchors', 'add', this.#running.get(anchor)!.address);
  }

  /** The steps of the guide, on a desk that hasn't synced lately. Returns the output. */
  async recover(skip = '0'): Promise<string> {
    const said = await this.desk.text('anchors', 'recover', '--timeout', '2s', '--skip', skip);
    await this.addAnchors();
    return said;
  }

  tryDraw(by: SimMachine, assignment = 'build++', path = 'counters.md'): Promise<Answer> {
    const ticket = by === this.job ? ['--ticket', 'env:WN_TICKET'] : [];
    return by.run('set', path, assignment, '--strong', ...ticket);
  }

  async draw(by = this.job, assignment = 'build++', path?: string): Promise<number> {
    const { exit, result, failure } = await this.tryDraw(by, assignment, path);
    assert.equal(exit, 0, `${by.name} draws: ${failure?.message}`);
    return Object.values<number>(result.values)[0]!;
  }
}

export function numberIn(text: string, counter: Counter): number {
  return Number(new RegExp(`^${counter}: (\\d+)$`, 'm').exec(text)?.[1]);
}
