/** Images of whole devices. Unlike a copied folder, they leave no trace by which `wn` could notice. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { SimMachine } from '../world.js';
import { copyFolder } from '../../conform/tempdir.js';

const COPY = { preserveTimestamps: true };

export class DeviceImage {
  readonly #root: string;
  readonly #original: string;

  /** No command may run on the machine. */
  constructor({ world, folder, home }: SimMachine) {
    this.#root = mkdtempSync(join(world.root, 'image-'));
    const data = join(folder, '.wn');
    this.#original = world.kernel.clones.get(data) ?? data;
    copyFolder(folder, join(this.#root, 'folder'), COPY);
    copyFolder(home, join(this.#root, 'home'), COPY);
  }

  /** Rolls the original machine back, or makes another machine its clone. */
  restoreOn({ world, folder, home }: SimMachine): void {
    const data = join(folder, '.wn');
    mkdirSync(data, { recursive: true, mode: 0o700 });
    for (const parent of [folder, data, home]) {
      for (const name of readdirSync(parent))
        if (name !== '.wn') rmSync(join(parent, name), { recursive: true });
    }
    copyFolder(join(this.#root, 'folder'), folder, COPY);
    copyFolder(join(this.#root, 'home'), home, COPY);
    world.kernel.clones.set(data, this.#original);
  }
}
