/** A workspace with anchors, two real copies, and many members who have each written one file, or follow a tag. */
import { setMaxListeners } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { commitAnnouncement } from '../../src/app/delivery/followers.js';
import { decodeTicket } from '../../src/caps/ticket.js';
import { advertisedLogHeads } from '../../src/repo/runs.js';
import { signAndBufferOwnCommits } from '../../src/repo/writer.js';
import { AnchorProcess, eventually } from '../../test/support/anchor.js';
import { Device } from '../../test/support/device.js';
import { borrowCopy, commitNewFile, type Borrower } from '../borrowedCopy.js';
import { DelayProxy } from '../delayProxy.js';
import { openCopy } from '../longHistory.js';
import { PLACE, StandIn } from './standIn.js';

/** Below the ports of outgoing connections, one of which would take it during a restart. */
const FIRST_PORT = 23_100;
const WAIT_MS_MAX = 300_000;
const ANCHOR_UNIT = join(import.meta.dirname, '../../deploy/systemd/wn-anchor.service');
/** Gives an anchor the variables that its systemd unit sets. */
const launcher = ['env', ...readFileSync(ANCHOR_UNIT, 'utf8').match(/(?<=^Environment=).*/gm)!];

export class Company {
  /** The founder. */
  readonly desk: Device;
  readonly lap: Device;
  readonly anchors: AnchorProcess[] = [];
  /** The anchors' public addresses lead through this proxy. Stand-ins go past it. */
  readonly far = new DelayProxy();
  members: readonly StandIn[] = [];
  private readonly closing = new AbortController();

  private constructor(private readonly folder: string) {
    const device = (name: string): Device =>
      new Device(join(folder, name), name, folder, { HOME: folder, WN_SERVICE: 'none' });
    [this.desk, this.lap] = [device('desk'), device('lap')];
    setMaxListeners(0, this.closing.signal);
  }

  /** Ends all processes and connections after `use`. */
  static async run<T>(
    folder: string,
    size: { readonly members: number; readonly anchors: number; readonly tag?: string },
    use: (company: Company) => Promise<T>,
  ): Promise<T> {
    const company = new Company(folder);
    try {
      await company.found(size.members, size.anchors, size.tag);
      return await use(company);
    } finally {
      company.closing.abort();
      await Promise.all(company.anchors.map((anchor) => anchor.stop('SIGKILL')));
      company.far.close();
    }
  }

  /** The ports at which the anchors listen, behind the proxy. */
  get ports(): readonly number[] {
    return this.anchors.map((_, at) => FIRST_PORT + at);
  }

  /** Starts the first anchor again, after it has ended. */
  async restartAnchor(): Promise<void> {
    const listen = `127.0.0.1:${FIRST_PORT}`;
    this.anchors[0] = await AnchorProcess.start(this.anchors[0]!.root, { listen, launcher });
  }

  /** Lets each member follow. They spread evenly over the anchors. */
  follow(members = this.members): void {
    const { ports } = this;
    for (const [at, member] of members.entries()) {
      const order = ports.map((_, next) => ports[(at + next) % ports.length]!);
      void member.follow(order, this.closing.signal);
    }
  }

  /** Returns the time that it took, in seconds. */
  async untilAll(
    what: string,
    holds: (member: StandIn) => boolean,
    members = this.members,
  ): Promise<number> {
    const startMs = performance.now();
    await eventually(what, () => members.every(holds), WAIT_MS_MAX);
    return (performance.now() - startMs) / 1_000;
  }

  private async found(members: number, anchors: number, tag?: string): Promise<void> {
    const { desk, lap, folder } = this;
    const ticket = join(folder, 'ticket');
    desk.write('people/desk.md', 'The founder.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit']);
    await desk.json(['upgrade-format']);
    while (this.anchors.length < anchors) await this.addAnchor();
    await desk.json(['invite', '--act', 'write,strong', '--out', ticket]);
    await desk.json(['sync']);
    await lap.in(folder).json(['join', ticket, lap.root]);
    await lap.json(['sync']);
    await desk.json(['sync']);
    await this.addMembers(ticket, members, tag);
    await desk.json(['sync']);
    await lap.json(['sync']);
  }

  private async addAnchor(): Promise<void> {
    const root = join(this.folder, `anchor-${this.anchors.length + 1}`);
    const port = FIRST_PORT + this.anchors.length;
    const address = `127.0.0.1:${await this.far.forward(port)}`;
    mkdirSync(root);
    writeFileSync(join(root, 'anchor.json'), JSON.stringify({ address }));
    const anchor = await AnchorProcess.start(root, { listen: `127.0.0.1:${port}`, launcher });
    this.anchors.push(anchor);
    const url = anchor.address.replace(/@.*/, `@${address}`);
    await this.desk.json(['anchors', 'add', url, '--timeout', '60s']);
  }

  private async addMembers(ticketFile: string, count: number, tag?: string): Promise<void> {
    const ticket = decodeTicket(readFileSync(ticketFile, 'utf8').trim(), Date.now());
    const repository = await openCopy(this.desk);
    const { replica } = repository;
    const members: Borrower[] = [];
    await replica.transact(async () => {
      while (members.length < count) {
        const name = `member-${members.length + 1}`;
        const member = borrowCopy(replica, ticket, name, false);
        if (tag === undefined) await commitNewFile(member, 'people', `${name}.md`, 'hello');
        else await commitAnnouncement(member.author, name, { place: PLACE, tag });
        await signAndBufferOwnCommits(member.replica, member.signer);
        members.push(member);
      }
      await replica.flush(null);
    });
    await repository.own.updateFiles();
    const heads = advertisedLogHeads(replica.history);
    await repository.close();
    const start = {
      workspace: replica.ws,
      heads: new Map(heads.map((head) => [head.dev + head.epoch, head])),
    };
    this.members = members.map(
      ({ seed, signer, caps }) => new StandIn({ seed, signer, caps }, start),
    );
  }
}
