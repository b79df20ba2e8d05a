/**
 * Answers several callers of one workspace at a time. Callers share a replica in turns, and hear of
 * each other's commits and of local ones at once. Received changes are written to disk. The
 * workspace is open only while there are callers.
 */
import { WnError } from '../../core/errors.js';
import { FOLLOW_LOOK_MS } from '../../core/limits.js';
import type { SecureChannel } from '../../core/ports.js';
import { runSync, type LiveOptions, type SyncReport } from '../../sync/driver.js';
import { readGreeting, type Greeting } from '../../sync/session/readHello.js';
import { answerFor } from '../../sync/handover.js';
import { KeptCheckpoints, peerCheckpointPath } from '../../sync/checkpointStore.js';
import { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import type { RelayPlace } from '../../node/relay/relayLine.js';
import { receiveIn } from '../remotes/overFolder.js';
import { collectMail } from '../remotes/mailbox.js';
import type { Location } from '../workspace/location.js';
import { openAt, type Repository } from '../workspace/repository.js';
import { wrongWith } from '../remotes/advice.js';
import { wrapped } from '../../core/channels.js';
import { sleep } from '../../core/retry.js';

export class WorkspaceServer {
  private opened: Promise<OpenWorkspace> | null = null;
  /** New callers wait for this, because a process can't open an index twice. */
  private closed: Promise<unknown> = Promise.resolve();
  private callers = 0;

  constructor(
    private readonly context: Context,
    private readonly location: Location,
    /** Receives errors: files that couldn't be written yet, and problems with received data. */
    private readonly failed: (error: unknown) => void,
  ) {}

  /**
   * Runs one session and writes received changes to disk. Returns the error that ended it, or null.
   */
  async answer(channel: SecureChannel): Promise<WnError | null> {
    return this.within((workspace) => workspace.answer(channel)).finally(() => channel.close());
  }

  /** Collects mail from a relay and writes the changes to disk. */
  takeMail(place: RelayPlace): Promise<void> {
    return this.within((workspace) => workspace.takeMail(place));
  }

  private async within<T>(work: (workspace: OpenWorkspace) => Promise<T>): Promise<T> {
    this.opened ??= this.closed.then(() => this.open());
    this.callers += 1;
    const { opened } = this;
    try {
      return await work(await opened);
    } finally {
      this.callers -= 1;
      if (this.callers === 0) {
        this.opened = null;
        const closing = close(opened);
        this.closed = closing.catch(() => undefined);
        await closing;
      }
    }
  }

  private async open(): Promise<OpenWorkspace> {
    const repository = await openAt(this.context, this.location);
    return new OpenWorkspace(this.context, repository, this.failed);
  }
}

/** Does nothing if opening failed. */
async function close(opened: Promise<OpenWorkspace>): Promise<void> {
  await (await opened.catch(() => null))?.close();
}

class OpenWorkspace {
  private readonly shared: SharedReplica;
  private followers = 0;
  private looking: Promise<void> | null = null;
  private writing: Promise<void> | null = null;
  private unwritten = false;

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly failed: (error: unknown) => void,
  ) {
    this.shared = new SharedReplica(repository.replica, context.clock);
  }

  async answer(channel: SecureChannel): Promise<WnError | null> {
    const { clock, interruption } = this.context;
    const greeted = await readGreeting(channel, clock, interruption.signal);
    if ('fault' in greeted) return greeted.fault;
    await this.shared.poll();
    if (await this.shared.settle()) this.countReceived(1);
    if (greeted.hello.mode === 'group') return this.answerForGroup(greeted);
    const kept = new KeptCheckpoints(this.repository.replica.ports.storage, peerCheckpointPath);
    const report = await this.exchange(greeted.channel, kept);
    const came = report.received > 0 || report.blobsReceived > 0;
    if (came) this.shared.announce();
    await Promise.all([kept.save(), came && this.shared.write(() => receiveIn(this.repository))]);
    const wrong = report.error === null ? wrongWith(report) : null;
    if (wrong !== null) this.failed(new WnError('invalid', wrong));
    // Entries of the strong log may still be in progress.
    await this.writing;
    return report.error;
  }

  async takeMail(place: RelayPlace): Promise<void> {
    await this.shared.poll();
    await collectMail(this.context, this.shared, place);
    // Mail may also bring missing content of earlier commits, so this doesn't count commits.
    this.countReceived(this.repository.replica.dirtyNodes().length);
    await this.writing;
  }

  /**
   * Answers questions about the consensus group. This copy decides, or knows a member that does.
   */
  private async answerForGroup(greeting: Greeting): Promise<WnError | null> {
    const { context, repository, shared } = this;
    const { replica } = repository;
    const { ports } = replica;
    const [{ serveRpc }, { gatewayTo }] = await Promise.all([
      import('../../consensus/driver/rpcServer.js'),
      import('../group/route.js'),
    ]);
    const host = gatewayTo(context, repository, async (work) => {
      const before = replica.strong.index;
      const result = await shared.write(work);
      this.countReceived(replica.strong.index - before);
      return result;
    });
    try {
      const store = shared.store(new KeptCheckpoints(ports.storage, peerCheckpointPath));
      const { channel } = await shared.read(() => answerFor(store, greeting, ports));
      const { device, credential } = greeting.hello;
      const mayAsk = (): Promise<boolean> => shared.read(() => store.admit(device, credential).ok);
      await serveRpc(channel, host, ports.clock, mayAsk);
      return null;
    } catch (error) {
      if (error instanceof WnError) return error;
      throw error;
    }
  }

  /** Closes after running work. */
  async close(): Promise<void> {
    await this.looking;
    await this.writing;
    await this.shared.write(() => this.repository.close());
  }

  private async exchange(channel: SecureChannel, kept: KeptCheckpoints): Promise<SyncReport> {
    const { shared } = this;
    const { clock, rng } = this.repository.replica.ports;
    let follows = false;
    const live: LiveOptions = {
      listen: (tell) => shared.listen(tell),
      settled: ({ received, blobsReceived }) => {
        follows = true;
        this.followers += 1;
        this.looking ??= this.look().catch(this.failed);
        this.countReceived(received + blobsReceived);
        void kept.save().catch(this.failed);
      },
      moved: (received, _sent, chunks) => this.countReceived(received + chunks),
    };
    const { signal } = this.context.interruption;
    // Keeps the connection open until all files are written. Its end tells the other side that
    // everything is done.
    const heldOpen = wrapped(channel, { close: () => Promise.resolve() });
    const line = shared.channel(heldOpen);
    const run = (): Promise<SyncReport> =>
      runSync(shared.store(kept), line, { clock, rng }, { mode: 'answer', signal, live });
    try {
      return await shared.read(run);
    } finally {
      if (follows) this.followers -= 1;
    }
  }

  /** `received` counts commits, chunks of content, or entries of the strong log. */
  private countReceived(received: number): void {
    if (received === 0) return;
    this.shared.announce();
    this.unwritten = true;
    this.writing ??= this.write().catch(this.failed);
  }

  /** Changes that arrive meanwhile wait for the next round. */
  private async write(): Promise<void> {
    try {
      while (this.unwritten) {
        this.unwritten = false;
        await this.shared.write(() => receiveIn(this.repository));
      }
    } finally {
      this.writing = null;
    }
  }

  /** Looks for local commits, so that connected followers get them. */
  private async look(): Promise<void> {
    try {
      while (this.followers > 0) {
        await this.shared.poll();
        await sleep(this.context.clock, FOLLOW_LOOK_MS);
      }
    } finally {
      this.looking = null;
    }
  }
}
