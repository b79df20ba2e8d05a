/** The devices and remotes of one run, and what its steps have written, purged and destroyed. */
import type { SimDisk } from '../../disks.js';
import { BUCKET, invite } from '../../purge/secrets.js';
import type { SimWorld } from '../../world.js';
import type { RunRecord } from '../record.js';
import type { StepCounts } from '../staff/office.js';
import { BucketStore, CopyStore, type Store } from './stores.js';

/** Devices sync through this. With `folder`, the others call Ann's folder. */
export const HUBS = [
  'anchor',
  'bucket',
  'anchor and bucket',
  'bucket',
  'anchor',
  'folder',
] as const;
const SMALL_DISK_BYTES = 40_000_000;

export interface Version {
  readonly id: number;
  readonly author: CopyStore;
  readonly path: string;
  readonly content: Buffer;
  readonly commit: string;
  /** True if planted damage has hit the last copy of a part of it. */
  mayBeLost: boolean;
}

export interface SecretFile {
  readonly id: number;
  path: string;
  /** Once a device has seen this many purges, it knows of this file's. */
  purgeNumber: number | null;
  /** By the marker of each edit: the message of its commit, or null while it has none. */
  readonly edits: Map<string, { readonly author: CopyStore; commit: string | null }>;
  /** The markers that Ann had when she purged the file. */
  known: readonly string[];
}

export class Team {
  readonly devices: CopyStore[];
  anchor: CopyStore | null = null;
  bucket: BucketStore | null = null;
  /** Only one copy has a small disk, because each write to it is slow. */
  small!: { readonly copy: CopyStore; readonly disk: SimDisk; isFull: boolean };
  readonly versions: Version[] = [];
  readonly secrets: SecretFile[] = [];
  /** The devices whose damaged logs may have had commits that no other place has. */
  readonly mayLackCommits = new Set<CopyStore>();
  /** True once planted damage may have hit the last copy of a chunk. */
  mayLackChunks = false;

  constructor(
    readonly world: SimWorld,
    readonly record: RunRecord,
    private readonly counts: StepCounts,
  ) {
    this.devices = [new CopyStore(world.machine('ann'))];
  }

  /** The owner. Only she purges. */
  get ann(): CopyStore {
    return this.devices[0]!;
  }

  get copies(): CopyStore[] {
    return this.anchor ? [...this.devices, this.anchor] : this.devices;
  }

  get stores(): Store[] {
    return this.bucket ? [...this.copies, this.bucket] : this.copies;
  }

  count(step: string): void {
    this.counts.set(step, (this.counts.get(step) ?? 0) + 1);
  }

  async setUp(hub: (typeof HUBS)[number]): Promise<void> {
    const { world } = this;
    const { random } = world;
    const ann = this.ann.machine;
    const guests = random.chance(0.25) ? ['ben', 'cat'] : ['ben'];
    const small = random.pick(['ann', 'ben', ...(hub.includes('anchor') ? ['a1'] : [])]);
    const disk = world.machine(small).useSmallDisk(SMALL_DISK_BYTES);
    this.record.note(`hub: ${hub}; small disk: ${small}`);
    ann.write('readme.md', 'Hello.\n');
    await ann.ok('init', '--no-recovery-key');
    await ann.ok('commit', '-m', 'import');
    if (hub.includes('anchor')) {
      this.anchor = new CopyStore(world.machine('a1'), true);
      await ann.ok('anchors', 'add', (await this.anchor.machine.serveAnchor()).address);
    }
    if (hub.includes('bucket')) {
      await ann.ok('remote', 'add', 'bucket', BUCKET);
      await ann.ok('sync');
      this.bucket = new BucketStore(world, 'bucket');
    }
    for (const name of guests) {
      const machine = await invite(ann, name, ...(hub === 'folder' ? ['--via', ann.folder] : []));
      if (hub === 'folder') await ann.ok('remote', 'add', name, machine.folder);
      // A hook that fails keeps the names of the files that have arrived.
      if (random.chance(0.3)) await machine.ok('config', 'hooks.arrived', 'false');
      this.devices.push(new CopyStore(machine));
    }
    this.small = { copy: this.copies.find(({ name }) => name === small)!, disk, isFull: false };
  }

  /** The place that a device's remote names. */
  remoteOf({ machine }: CopyStore, name: string): Store {
    const { url } = machine.remotes.find((remote) => remote.name === name)!;
    if (url.startsWith('s3:')) return this.bucket!;
    return this.devices.find((each) => url.endsWith(each.machine.folder)) ?? this.anchor!;
  }
}
