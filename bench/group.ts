/** A consensus group of real anchors, and a client that asks it over their own lines. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openRepositoryAt, type Repository } from '../src/app/workspace/repository.js';
import type { Context } from '../src/app/workspace/context.js';
import { repositoryLocationAt } from '../src/app/workspace/location.js';
import { dialersForGroup } from '../src/app/group/contacts.js';
import { ConsensusClient } from '../src/app/group/client.js';
import { newNonce, signProposal } from '../src/app/group/requests/requests.js';
import type { DeciderConnection } from '../src/consensus/driver/decider.js';
import type { Ledger } from '../src/consensus/ledger/ledger.js';
import { decodeRequest, encodeRequest, signRequests } from '../src/consensus/strong/request.js';
import type { Expectation, Request, SignedRequest } from '../src/consensus/strong/types.js';
import { lastStrongWrite } from '../src/consensus/strong/worknodes.js';
import type { Signer } from '../src/core/model/crypto.js';
import { assert, WnError } from '../src/core/errors.js';
import { hlcFromMs } from '../src/core/model/hlc.js';
import { showDevice } from '../src/core/model/ids.js';
import { contextIn } from '../src/library/openWorkspace.js';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';

const TIMEOUT_MS = 20_000;
/** Number of connections over which parallel requests are distributed. */
const LINES = 8;
const REGISTER = 0;

/** A separate field for each parallel write, with the value last written there. */
interface Cell {
  readonly name: string;
  value: number | null;
}

export class StrongGroup {
  private ends: DeciderConnection[] = [];
  private readonly single: Cell = { name: 'single', value: null };
  private readonly cells = new Map<number, Cell>();

  private constructor(
    private readonly context: Context,
    private readonly here: Repository,
    private readonly anchors: Map<string, { root: string; process: AnchorProcess }>,
    private readonly ledger: Ledger,
    private readonly template: Request,
    private readonly signer: Signer,
  ) {}

  static async start(folder: string, count: number): Promise<StrongGroup> {
    const desk = new Device(join(folder, 'desk'), 'desk');
    desk.write('a.md', '# A\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    const anchors = new Map<string, { root: string; process: AnchorProcess }>();
    for (let n = 0; n < count; n++) {
      const root = join(folder, `anchor-${n}`);
      mkdirSync(root);
      writeFileSync(
        join(root, 'anchor.json'),
        '{"signaturesPerSecond":100000000,"bytesPerSecond":10000000000}',
      );
      const process = await AnchorProcess.start(root);
      const { result } = await desk.json(['anchors', 'add', process.address, '--timeout', '20s']);
      anchors.set(String(result?.['device']), { root, process });
    }
    const env = { ...process.env, WN_HOME: desk.home };
    const context = contextIn(desk.root, env, new AbortController().signal);
    const location = repositoryLocationAt(desk.root);
    assert(location !== null, 'a workspace that was just made');
    const here = await openRepositoryAt(context, location);
    const group = new ConsensusClient(context, here);
    await group.refresh(TIMEOUT_MS);
    const ledger = await group.ledger();
    const signer = await here.signer();
    const node = here.replica.view.entry('a.md')?.node ?? '';
    const write = { action: 'set', node, path: ['x'], type: REGISTER, value: 0 } as const;
    const wish = { actions: [write], expects: [], nonce: newNonce(here.replica) };
    const { bytes } = signProposal(here.replica, ledger, signer, wish);
    const made = new StrongGroup(context, here, anchors, ledger, decodeRequest(bytes), signer);
    await made.connect();
    return made;
  }

  /** Connects to the leader. */
  private async connect(): Promise<void> {
    for (const end of this.ends) await end.close().catch(() => undefined);
    const leader = await this.leader();
    const { context, here, ledger } = this;
    const asking = {
      context,
      here,
      visited: [],
      connectFolder: (): never => {
        throw new Error('the benchmark has no folder as a remote');
      },
      timeoutMs: TIMEOUT_MS,
    };
    const { configuration } = ledger.state;
    const voters = configuration.voters.filter(({ device }) => device === leader);
    const [reach] = (await dialersForGroup(asking, { ...configuration, voters })).flat();
    assert(reach !== undefined, 'a leader that nobody can reach');
    const lines = Array.from({ length: LINES }, () => reach(new AbortController().signal));
    this.ends = await Promise.all(lines);
  }

  private async leader(): Promise<string> {
    const group = new ConsensusClient(this.context, this.here);
    for (;;) {
      const { leader } = await group.status(TIMEOUT_MS);
      if (leader !== null) return leader;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  async swap(): Promise<void> {
    await this.write(this.ends[0], [this.single]);
  }

  /** `each` is the number of writes in one request. */
  async perSecond(inFlight: number, windowMs: number, each: number): Promise<number> {
    const endMs = performance.now() + windowMs;
    const lines = inFlight / each;
    assert(lines <= LINES, 'more requests at a time than lines');
    let done = 0;
    await Promise.all(
      this.ends.slice(0, lines).map(async (end, line) => {
        const cells = Array.from({ length: each }, (_, n) => this.cell(line * each + n));
        for (; performance.now() < endMs; done += each) await this.write(end, cells);
      }),
    );
    await this.check();
    return (done * 1_000) / windowMs;
  }

  /**
   * Throws unless the group's ledger has all last values, which proves that no write was refused.
   */
  private async check(): Promise<void> {
    const group = new ConsensusClient(this.context, this.here);
    await group.refresh(TIMEOUT_MS);
    const { nodes } = (await group.ledger()).state;
    const [write] = this.template.actions;
    assert(write?.action === 'set', 'another template');
    for (const { name, value } of this.cells.values()) {
      const held = lastStrongWrite(nodes, write.node, [name])?.value;
      assert(held?.kept === 'whole' && held.value === value, `a compare-and-set of ${name} failed`);
    }
  }

  private cell(n: number): Cell {
    const cell = this.cells.get(n) ?? { name: `n${n}`, value: null };
    this.cells.set(n, cell);
    return cell;
  }

  /**
   * Sends a compare-and-set for each cell in one request. The group decides each of them
   * separately.
   */
  private async write(end: DeciderConnection | undefined, cells: readonly Cell[]): Promise<void> {
    assert(end !== undefined, 'no line');
    await end.submit([this.request(cells)], { timeoutMs: TIMEOUT_MS, hops: 1 });
    for (const cell of cells) cell.value = (cell.value ?? 0) + 1;
  }

  private request(cells: readonly Cell[]): SignedRequest {
    const [write] = this.template.actions;
    assert(write?.action === 'set', 'another template');
    const { node } = write;
    const bytes = encodeRequest({
      ...this.template,
      hlc: hlcFromMs(Date.now()),
      nonce: newNonce(this.here.replica),
      actions: cells.map(({ name, value }) => ({
        ...write,
        path: [name],
        value: (value ?? 0) + 1,
      })),
      expects: cells.map(({ name, value }): Expectation => {
        const path = [name];
        return value === null
          ? { expect: 'unowned', node, path }
          : { expect: 'value', node, path, value };
      }),
      ...(cells.length > 1 && { transactions: cells.map(() => ({ actions: 1, expects: 1 })) }),
    });
    const [signed] = signRequests([bytes], this.signer);
    assert(signed !== undefined, 'a request that was not signed');
    return signed;
  }

  async failOver(): Promise<number> {
    await this.connect();
    await this.swap();
    const device = showDevice(await this.leader());
    const leads = this.anchors.get(device);
    assert(leads !== undefined, 'a leader that is no anchor of ours');
    const { root, process } = leads;
    const listen = `127.0.0.1:${process.port}`;
    const startedMs = performance.now();
    await process.stop('SIGKILL');
    // Until there is a new leader, members may still name the old one.
    while (!(await this.answers()));
    const tookMs = performance.now() - startedMs;
    this.anchors.set(device, {
      root,
      process: await AnchorProcess.start(root, { listen }),
    });
    return tookMs;
  }

  private async answers(): Promise<boolean> {
    try {
      await this.connect();
      await this.swap();
      return true;
    } catch (error) {
      if (error instanceof WnError) return false;
      throw error;
    }
  }

  async stop(): Promise<void> {
    for (const end of this.ends) await end.close().catch(() => undefined);
    await this.here.close();
    for (const { process } of this.anchors.values()) await process.stop('SIGKILL');
  }
}
