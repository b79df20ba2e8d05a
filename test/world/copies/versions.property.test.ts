/**
 * Crosses commits, syncs, purges, `wn gc`, backups, kills, full disks and flipped bits on three copies. Ann and
 * Ben sync over an anchor. The third copy is only a folder remote, so it keeps the raw chunks of 0.9.0.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { Export } from '../../support/exports.js';
import { filesBelow } from '../../support/findSecrets.js';
import { rounds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import { invite, secretsIn } from '../purge/secrets.js';
import type { SimMachine, SimWorld } from '../world.js';

const STEPS = 30;
/** One chunk, a few chunks, and a file whose old versions a copy may skip. */
const SIZES = [30_000, 300_000, 1_200_000];

interface Version {
  readonly commit: string;
  readonly path: string;
  readonly bytes: Buffer;
}

class Team {
  versions: Version[] = [];
  readonly done = new Set<string>();
  readonly #exports = new Map<string, Export>();
  readonly #killed = new Set<SimMachine>();
  readonly #random: Seeded;
  #names = 0;

  constructor(
    readonly world: SimWorld,
    readonly machines: readonly [SimMachine, SimMachine],
    readonly drive: string,
    seed: number,
  ) {
    this.#random = new Seeded(seed);
  }

  async step(
    kind: 'commit' | 'sync' | 'gc' | 'drop' | 'backup' | 'kill' | 'fill' | 'flip' | 'purge',
  ): Promise<void> {
    this.done.add(kind);
    await this[kind](this.#random.pick(this.machines));
  }

  /** Each machine has its own files, so that no merge makes versions. */
  async commit(machine: SimMachine): Promise<void> {
    const own = [...this.#exports.keys()].filter((path) => path.startsWith(machine.name));
    const isNew = own.length === 0 || this.#random.chance(0.15);
    const path = isNew ? `${machine.name}-${this.#names++}.csv` : this.#random.pick(own);
    const data = this.#exports.get(path) ?? new Export(this.#names, SIZES[this.#names % 3]!);
    this.#exports.set(path, data);
    data.rows[0] = `SECRET-${'x'.repeat(Number(/\d+/.exec(path)) + 1)}.\n`;
    machine.write(path, data.change());
    const { commit } = await machine.ok('commit', '--force', '-m', 'export');
    this.versions.push({ commit, path, bytes: data.bytes });
  }

  /** A killed sync may have sent commits without their contents. Until it is repeated, the other copy says so. */
  async sync(machine: SimMachine): Promise<void> {
    for (const other of this.#killed) {
      if (other === machine) continue;
      assert.ok([0, 3].includes((await machine.run('sync')).exit));
      await other.run('sync');
    }
    this.#killed.clear();
    await machine.ok('sync');
  }

  async gc(machine: SimMachine): Promise<void> {
    await machine.ok('gc', ...(this.#random.bool() ? ['--old-versions', '0s'] : []));
  }

  /** The second time asks about deltas whose bases the first has dropped. */
  async drop(machine: SimMachine): Promise<void> {
    for (let round = 0; round < 2; round++) {
      await this.commit(machine);
      await this.sync(machine);
      await machine.ok('gc', '--old-versions', '0s');
    }
  }

  async backup(machine: SimMachine): Promise<void> {
    await this.#syncAll();
    const restored = this.world.machine(`restored-${this.#names++}`);
    const file = join(this.world.root, `${restored.name}.backup`);
    await machine.ok('backup', file);
    await restored.ok('restore-backup', file, '.');
    // Without remotes, all versions must come from the backup.
    for (const { name } of restored.remotes) await restored.run('remote', 'remove', name);
    await this.#checkVersionsAt(restored);
    // A later purge must find its words nowhere.
    for (const path of [file, restored.folder]) fs.rmSync(path, { recursive: true });
  }

  async kill(machine: SimMachine): Promise<void> {
    const line = this.#random.pick([
      ['sync'],
      ['gc', '--old-versions', '0s'],
      ['pull', '--old-versions'],
    ]);
    const command = machine.start(...line);
    if (line[0] === 'sync') this.#killed.add(machine);
    await this.world.advance(this.#random.int(1, 60));
    await (this.#random.bool() ? command.kill() : machine.reboot());
  }

  async fill(machine: SimMachine): Promise<void> {
    const disk = machine.useSmallDisk(200_000_000);
    disk.fill(this.#random.pick([0, 20_000, 200_000]));
    for (const line of [['sync'], ['gc', '--old-versions', '0s']]) await machine.run(...line);
    disk.empty();
  }

  /** The other copies get all versions first, so that they can heal this one. */
  async flip(machine: SimMachine): Promise<void> {
    await this.#syncAll();
    const folder = join(machine.folder, '.wn/blobs');
    if (!fs.existsSync(folder) || filesBelow(folder).length === 0) return;
    const [name, content] = this.#random.pick(filesBelow(folder));
    content[this.#random.int(0, content.length - 1)]! ^= 4;
    fs.rmSync(join(folder, name));
    fs.writeFileSync(join(folder, name), content);
    assert.notEqual((await machine.run('fsck')).exit, 0);
    await machine.ok('fsck', '--repair');
  }

  async purge(): Promise<void> {
    if (this.#exports.size < 2) return;
    await this.#syncAll();
    const path = this.#random.pick([...this.#exports.keys()]);
    const word = new RegExp(this.#exports.get(path)!.rows[0]!.trim().replace('.', '\\.'));
    await this.machines[0].ok('purge', path, '--yes');
    this.#exports.delete(path);
    this.versions = this.versions.filter((version) => version.path !== path);
    await this.#syncAll();
    await this.world.advance(10_000);
    assert.deepEqual(secretsIn(this.world, word), []);
  }

  async #syncAll(): Promise<void> {
    for (const machine of [...this.machines, this.machines[0]]) await this.sync(machine);
  }

  async #checkVersionsAt(machine: SimMachine): Promise<void> {
    for (const [at, { commit, path, bytes }] of this.versions.entries()) {
      const to = join(this.world.root, `restored-${machine.name}-${at}`);
      await machine.ok('restore', path, '--at', commit, '--to', to);
      assert.ok(bytes.equals(fs.readFileSync(join(to, path))), `${path} at ${commit}`);
      fs.rmSync(to, { recursive: true });
    }
    await machine.ok('fsck', '--full');
  }

  async check(): Promise<void> {
    await this.#syncAll();
    assert.doesNotMatch(fs.readFileSync(join(this.drive, '.wn/format'), 'utf8'), /packs chunks/);
    for (const machine of this.machines) {
      assert.match(machine.read('.wn/format'), /packs chunks/);
      await this.#checkVersionsAt(machine);
    }
    await this.machines[0].ok('-C', this.drive, 'fsck', '--full');
  }
}

describe('versions of exports on three copies', function () {
  this.timeout(120_000);
  for (let round = 0; round < rounds(12, 2); round++) {
    const seed = SEED + round;
    it(`come back byte for byte, with seed ${seed}`, () =>
      inWorld(
        async (world) => {
          const ann = world.machine('ann');
          const drive = join(world.root, 'drive');
          await ann.ok('init', '--no-recovery-key');
          await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
          await ann.ok('sync');
          const ben = await invite(ann, 'ben');
          await ann.ok('clone', '.', drive);
          await ann.run('remote', 'add', 'drive', drive);
          const team = new Team(world, [ann, ben], drive, seed);
          const random = new Seeded(seed + 1);
          const others = [
            'sync',
            'gc',
            'drop',
            'backup',
            'kill',
            'sync',
            'fill',
            'flip',
            'kill',
            'purge',
          ] as const;
          for (let step = 0; step < STEPS; step++)
            await team.step(step < 5 || random.bool() ? 'commit' : random.pick(others));
          for (const kind of others) if (!team.done.has(kind)) await team.step(kind);
          await team.check();
        },
        { seed },
      ));
  }
});
