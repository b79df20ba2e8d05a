/**
 * The places that store a workspace's bytes, read without `wn`. Each content of a run has markers,
 * so a search of all files shows what a place holds.
 */
import assert from 'node:assert/strict';
import { createCipheriv, createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Answer } from '../../../commands/machine.js';
import {
  filesBelow,
  findSecrets,
  storageKeysIn,
  type NamedBytes,
} from '../../../support/findSecrets.js';
import type { SimMachine, SimWorld } from '../../world.js';
import { harmed } from '../damage.js';

/** A secret file and its edit or name, or a version and its part. */
const MARKER = /(SECRET|KEPT)-\d+-(\d+|name)-/;
/** Less than the smallest chunk, so that each chunk has a marker. */
const MARKER_EVERY_BYTES = 20_000;

export const DAMAGE_KINDS = {
  log: /(^|\/)logs\/.*\.segz?$/,
  chunk: /(^|\/)blobs\//,
  ledger: /(^|\/)strong\/log$/,
  index: /(^|\/)index\//,
  tree: /(^|\/)tree\/(state|journal)$/,
  segment: /\/\d{8}-\d{8}$/,
};
export type DamageKind = keyof typeof DAMAGE_KINDS;

/** Bytes that don't compress, with a marker in each chunk. */
export function markedBytes(bytes: number, markerAt: (part: number) => string): Buffer {
  const key = createHash('sha256').update(markerAt(0)).digest();
  const content = createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(bytes));
  for (let part = 0; part * MARKER_EVERY_BYTES < bytes; part++)
    content.write(`\0${markerAt(part)}`, part * MARKER_EVERY_BYTES);
  return content;
}

const versionOf = ([name, bytes]: NamedBytes): string => `${name} ${bytes.length} ${crc32(bytes)}`;

export abstract class Store {
  /** By file: the planted damage, until a check finds this place whole. */
  readonly damaged = new Map<string, DamageKind>();
  /** The markers of each version of a file. Most files never change, and large ones take long to search. */
  readonly #searched = new Map<string, readonly string[]>();
  #wasDamaged = false;

  constructor(
    readonly world: SimWorld,
    readonly name: string,
  ) {}

  abstract files(): NamedBytes[];
  protected abstract overwrite(file: string, bytes: Buffer | null): void;

  hasDamage(...kinds: DamageKind[]): boolean {
    return [...this.damaged.values()].some((kind) => kinds.includes(kind));
  }

  /** Maps each marker to a file that has it. */
  search(kind: 'SECRET' | 'KEPT', files = this.files()): Map<string, string> {
    const found = files.flatMap((file) =>
      this.#markersIn(file).map((each) => [each, file[0]] as const),
    );
    return new Map(found.filter(([marker]) => marker.startsWith(kind)));
  }

  #markersIn(file: NamedBytes): readonly string[] {
    return this.#searched.getOrInsertComputed(versionOf(file), () => {
      try {
        return findSecrets([file], MARKER, this.keys()).map((line) => line.split(': ')[1]!);
      } catch (error) {
        // Only a sealed file that was damaged may fail to open.
        if (!this.#wasDamaged) throw error;
        return [];
      }
    });
  }

  /** The keys of the bucket, which also open the segments that a device keeps. */
  private keys(): Uint8Array[] {
    const folder = join(this.world.machine('ann').folder, '.wn/remotes');
    return existsSync(folder) ? storageKeysIn(folder) : [];
  }

  /** The markers in the undamaged files of the history. */
  keptMarkers(): Iterable<string> {
    const { log, chunk, segment } = DAMAGE_KINDS;
    const isHistory = (file: string) => [log, chunk, segment].some((kind) => kind.test(file));
    const files = this.files().filter(([file]) => isHistory(file) && !this.damaged.has(file));
    return this.search('KEPT', files).keys();
  }

  /** Damages one file of this kind. Returns how, and the markers that it had. Null if there is none. */
  damage(kind: DamageKind): { how: string; markers: string[] } | null {
    const files = this.files()
      .filter(([file, bytes]) => DAMAGE_KINDS[kind].test(file) && bytes.length > 0)
      .filter(([file]) => !this.damaged.has(file))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    if (files.length === 0) return null;
    const file = this.world.random.pick(files);
    const markers = [...this.search('KEPT', [file]).keys()];
    const { how, bytes } = harmed(this.world.random, file[1]);
    // A flipped bit keeps a sealed file from opening, but its content is still there.
    if (bytes !== null && how.startsWith('flip'))
      this.#searched.set(versionOf([file[0], bytes]), this.#markersIn(file));
    this.overwrite(file[0], bytes);
    this.damaged.set(file[0], kind);
    this.#wasDamaged = true;
    return { how: `${file[0]}: ${how}`, markers };
  }
}

/** A device's folder with its working files, or an anchor's. */
export class CopyStore extends Store {
  constructor(
    readonly machine: SimMachine,
    readonly isAnchor = false,
  ) {
    super(machine.world, machine.name);
  }

  files(): NamedBytes[] {
    return filesBelow(this.machine.folder);
  }

  run(...argv: string[]): Promise<Answer> {
    if (!this.isAnchor) return this.machine.run(...argv);
    const root = join(this.machine.folder, 'root');
    const copy = readdirSync(root).find((name) => name.length > 40) ?? assert.fail('no copy');
    return this.machine.run('-C', join(root, copy), ...argv);
  }

  /** In place, as a disk does it, so that a program that has the file open meets the damage. */
  protected overwrite(file: string, bytes: Buffer | null): void {
    const path = join(this.machine.folder, file);
    if (bytes === null) return rmSync(path);
    writeFileSync(path, bytes, { flag: 'r+' });
    truncateSync(path, bytes.length);
  }
}

export class BucketStore extends Store {
  files(): NamedBytes[] {
    return [...this.world.network.buckets[0]!.files].map(([name, { bytes }]) => [name, bytes]);
  }

  protected overwrite(file: string, bytes: Buffer | null): void {
    this.world.network.buckets[0]!.write(file, bytes);
  }
}
