/**
 * Keeps large packs on disk while they arrive, until an exchange has succeeded. Git can't resume a
 * pack. But the next fetch can say that it has the files which arrived whole, and gets only the rest.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../../core/errors.js';
import { STORED_FILE_BYTES_MAX } from '../../../core/limits.js';
import { withFileErrors } from '../../disk/faults.js';
import { SpillBuffer } from '../../disk/spool.js';
import { salvageBlobs, type PackedObject } from './gitPack.js';
import type { ObjectId } from './gitProtocol.js';

export class GitDownloads {
  readonly #packs: SpillBuffer[] = [];
  #salvaged: Map<ObjectId, PackedObject> | null = null;

  /** Without a folder, packs last only until `close`. */
  constructor(private readonly folder: string | null) {}

  newPack(): SpillBuffer {
    const pack = new SpillBuffer(this.folder && join(this.folder, randomUUID()));
    this.#packs.push(pack);
    return pack;
  }

  /** The files in the packs that earlier exchanges have left. */
  salvaged(): ReadonlyMap<ObjectId, PackedObject> {
    if (this.#salvaged !== null) return this.#salvaged;
    const { folder } = this;
    // Another clone of the same address may remove them at any time.
    const open = (path: string): SpillBuffer[] =>
      withFileErrors(path, () => readdirSync(path).map((name) => SpillBuffer.of(join(path, name))));
    const packs = folder !== null && existsSync(folder) ? (orNull(() => open(folder)) ?? []) : [];
    this.#packs.push(...packs);
    return (this.#salvaged = new Map(
      packs.flatMap((pack) => salvageBlobs(pack, STORED_FILE_BYTES_MAX)),
    ));
  }

  /** Fetches everything again, for a server that takes only commits as known. */
  forgetSalvaged(): void {
    this.#salvaged = new Map();
  }

  close(isComplete: boolean): void {
    const { folder } = this;
    for (const pack of this.#packs) pack.close();
    if (!isComplete || folder === null) return;
    orNull(() => withFileErrors(folder, () => rmSync(folder, { recursive: true, force: true })));
  }
}
