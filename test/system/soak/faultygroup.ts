/**
 * Three voting anchors with separate networks and disks. Faults kill or pause them, fill a disk, or
 * cut connections in one or both directions. Requires root and iproute2.
 */
import { join } from 'node:path';
import type { Seeded } from '../../sim/random.js';
import { AnchorGroup } from '../support/anchorgroup.js';
import { Network, type Node } from '../support/namespaces.js';
import { SmallDisk } from '../support/smalldisk.js';

const ANCHORS = 3;
const PORT = 7_100;
const DISK_MIB = 64;
const FAULT_MS_MAX = 4_000;
const CALM_MS_MAX = 10_000;

type Fault = 'killed' | 'stopped' | 'disk full' | 'cut off' | 'cut off one way';

export class FaultyGroup {
  private readonly counts = new Map<Fault, number>();

  private constructor(
    readonly group: AnchorGroup,
    private readonly network: Network,
    /** The first node is for all other processes. */
    private readonly nodes: readonly Node[],
    private readonly disks: readonly SmallDisk[],
  ) {}

  static async begin(tasks: number): Promise<FaultyGroup> {
    const network = new Network();
    const outside = network.node('agents');
    const nodes = Array.from({ length: ANCHORS }, (_, at) => network.node(`anchor${at}`));
    network.bridge([outside, ...nodes]);
    const group = await AnchorGroup.begin(0, tasks, outside.launcher);
    const disks: SmallDisk[] = [];
    const faulty = new FaultyGroup(group, network, [outside, ...nodes], disks);
    try {
      for (const [at, { launcher, address }] of nodes.entries()) {
        const disk = new SmallDisk(join(group.folder, `disk-${at}`), DISK_MIB);
        disks.push(disk);
        const listen = `${address}:${PORT}`;
        await group.add(disk.path, { launcher, listen });
      }
    } catch (error) {
      await faulty.clear();
      throw error;
    }
    return faulty;
  }

  /** Causes machine and network faults in parallel. Everything is repaired at the end. */
  async disturb(random: Seeded, untilMs: number): Promise<void> {
    const again = async (draws: Seeded, hit: (random: Seeded) => Promise<Fault>): Promise<void> => {
      for (;;) {
        await pause(draws.int(0, CALM_MS_MAX));
        if (performance.now() >= untilMs) return;
        const fault = await hit(draws);
        this.counts.set(fault, (this.counts.get(fault) ?? 0) + 1);
      }
    };
    await Promise.all([
      again(random.fork(), (draws) => this.hitMachine(draws)),
      again(random.fork(), (draws) => this.hitNetwork(draws)),
    ]);
  }

  private async hitMachine(random: Seeded): Promise<Fault> {
    const at = random.int(0, ANCHORS - 1);
    const [anchor, disk] = [this.group.anchors[at], this.disks[at]];
    if (anchor === undefined || disk === undefined) throw new Error('an anchor without a disk');
    const fault = random.pick(['killed', 'stopped', 'disk full'] as const);
    const ms = random.int(0, FAULT_MS_MAX);
    if (fault === 'killed') {
      await anchor.stop('SIGKILL');
      await pause(ms);
      await this.group.restart(anchor);
    } else if (fault === 'stopped') {
      anchor.signal('SIGSTOP');
      await pause(ms);
      anchor.signal('SIGCONT');
    } else {
      disk.fill();
      await pause(ms);
      disk.empty();
    }
    return fault;
  }

  private async hitNetwork(random: Seeded): Promise<Fault> {
    const [one, other] = random.shuffle(this.nodes) as [Node, Node];
    const isOneWay = random.bool();
    if (isOneWay) this.network.cutOneWay(one, other);
    else this.network.cut(one, other);
    await pause(random.int(0, FAULT_MS_MAX));
    this.network.heal(one, other);
    return isOneWay ? 'cut off one way' : 'cut off';
  }

  /** Returns the number of faults by kind. */
  told(): string {
    return [...this.counts]
      .sort()
      .map(([fault, count]) => `${fault} ${count}×`)
      .join(', ');
  }

  async clear(): Promise<void> {
    for (const anchor of this.group.anchors) {
      anchor.signal('SIGCONT');
      await anchor.stop('SIGKILL');
    }
    for (const disk of this.disks) disk.close();
    this.network.close();
    await this.group.clear();
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
