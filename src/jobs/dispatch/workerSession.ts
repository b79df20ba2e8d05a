/** The leader's side of one worker's connection. */
import { STRONG_RPC_TIMEOUT_MS_MAX } from '../../consensus/limits.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { WnError } from '../../core/errors.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import type { VotingWorkspace, WorkerCall } from '../../app/servers/jobService.js';
import type { Dispatcher, WorkerPort } from './dispatcher.js';
import { MessageChannel } from './messageChannel.js';
import { PING_MS, TO_LEADER, TO_WORKER, type ToLeader, type ToWorker } from './messages.js';

/** A worker has at most one call each for commits, requests and renewals. More wait unread. */
const OPEN_CALLS_MAX = 3;

type Message<Say> = Extract<ToLeader, { readonly say: Say }>;

export class WorkerSession {
  private readonly channel: MessageChannel<ToLeader, ToWorker>;
  private port: WorkerPort | null = null;
  private readonly calls = new Set<Promise<void>>();

  constructor(
    private readonly workspace: VotingWorkspace,
    private readonly dispatcher: Dispatcher,
    private readonly call: WorkerCall,
  ) {
    const { clock } = workspace.shared.replica.ports;
    this.channel = new MessageChannel(call.channel, clock, TO_LEADER, TO_WORKER);
  }

  /** Serves until the connection or the worker's right ends. Throws `invalid` or `unreachable`. */
  async run(): Promise<void> {
    const { channel, calls } = this;
    const { clock } = this.workspace.shared.replica.ports;
    const cancel = clock.after(PING_MS, () => void channel.close());
    try {
      for await (const messages of channel.frames()) {
        cancel();
        if (!(await this.call.mayAsk())) return;
        for (const [at, message] of messages.entries()) {
          // A `want` after a `submit` is answered with it.
          if (message.say !== 'want' || messages[at - 1]?.say !== 'submit')
            await this.handle(message, messages[at + 1]);
        }
        // A worker that doesn't read must not fill the anchor's memory.
        await channel.sent();
      }
    } finally {
      cancel();
      if (this.port !== null) this.dispatcher.leave(this.port);
      await Promise.all([channel.close(), ...calls]);
    }
  }

  private async handle(message: ToLeader, next: ToLeader | undefined): Promise<void> {
    const { port, dispatcher, calls } = this;
    const { shared } = this.workspace;
    if (port === null && message.say === 'serve') return this.join(message.queue);
    if (port === null || message.say === 'serve')
      throw new WnError('invalid', 'a worker must name its queue once, in its first message');
    switch (message.say) {
      case 'want':
        return shared.read(() => dispatcher.want(port, message.count));
      case 'pass':
        return shared.read(() => dispatcher.pass(port, message.name, message.forMs));
      case 'rest':
        return dispatcher.rest(port);
      case 'ping':
        return dispatcher.sendStatus(port);
      case 'store':
      case 'submit': {
        while (calls.size >= OPEN_CALLS_MAX) await Promise.race(calls);
        const reply = message.say === 'store' ? this.store(message) : this.submit(port, message);
        const wanted = message.say === 'submit' && next?.say === 'want' ? next.count : 0;
        const answered = this.answer(port, message.call, reply, wanted).finally(() =>
          calls.delete(answered),
        );
        calls.add(answered);
      }
    }
  }

  private join(queue: string): Promise<void> {
    const { channel } = this;
    this.port = {
      ...{ device: this.call.device, queue },
      send: (message) => channel.send(message),
      silentMs: () => channel.silentMs,
      hangUp: () => void channel.close(),
    };
    return this.dispatcher.join(this.port);
  }

  /** The status and the `wanted` offers share the reply's frame. The status saves the worker a ping. */
  private async answer(
    port: WorkerPort,
    call: number,
    work: Promise<ToWorker>,
    wanted: number,
  ): Promise<void> {
    const { channel, dispatcher } = this;
    const { shared, onError } = this.workspace;
    const reply = await work.catch((error: unknown): ToWorker => {
      if (error instanceof WnError) return { say: 'failed', call, code: error.code };
      onError(error);
      return { say: 'failed', call, code: 'unknown_outcome' };
    });
    const send = (): void => {
      channel.send(reply);
      dispatcher.want(port, wanted);
      dispatcher.sendStatus(port);
    };
    if (wanted === 0) return send();
    // The worker must not wait for an offer that will never come.
    await shared.read(send).catch((error: unknown) => (onError(error), channel.close()));
  }

  /** Fails unless all commits show here. The worker then sends them in a sync session. */
  private async store({ call, runs }: Message<'store'>): Promise<ToWorker> {
    const { pending, rejected } = await this.call.ingest(runs);
    if (pending + rejected.length > 0) throw new WnError('conflict', 'commits are missing');
    return { say: 'stored', call };
  }

  private async submit(port: WorkerPort, message: Message<'submit'>): Promise<ToWorker> {
    const { call, requests, wantsProofs, isRecord } = message;
    const { voter, shared } = this.workspace;
    let outcomes: readonly SettledEntry[] = [];
    await this.dispatcher.rounds.next();
    const index = await this.call.decider.submit(requests, {
      ...{ timeoutMs: Math.min(message.timeoutMs, STRONG_RPC_TIMEOUT_MS_MAX), hops: 0 },
      onOutcomes: (settled) => (outcomes = settled),
    });
    // Outcomes are durable already. Proofs, tokens and syncs come from the ledger, which is later.
    if (wantsProofs || !isRecord) {
      await voter.untilWritten(index);
      if (voter.ledger.head().index < index)
        throw new WnError('unknown_outcome', 'the voter stops');
    }
    const hasClaims = outcomes.some((settled) => claimedNode(settled) !== null);
    const start = (): ReadonlyMap<number, number> => {
      this.dispatcher.noteStarted(port);
      return this.tokensOf(outcomes);
    };
    const tokens = hasClaims ? await shared.read(start) : null;
    const answers = outcomes.map(({ index, timeMs, outcome }) => ({
      ...{ index, timeMs, outcome, token: tokens?.get(index) ?? null },
      proof: wantsProofs ? voter.ledger.latestProof(index) : null,
    }));
    return { say: 'answers', call, answers };
  }

  /** The fencing tokens by entry. A token depends on all earlier claims, which a worker lacks. */
  private tokensOf(outcomes: readonly SettledEntry[]): ReadonlyMap<number, number> {
    const { replica } = this.workspace.shared;
    const unfolded = this.dispatcher.tokens.after(replica.strong);
    const tokens = new Map<number, number>();
    for (const settled of outcomes) {
      const node = claimedNode(settled);
      const claim = node === null ? null : claimOn(replica, node);
      const token = claim?.entry === settled.index ? claim.token : unfolded.get(settled.index);
      if (token !== undefined) tokens.set(settled.index, token);
    }
    return tokens;
  }
}

function claimedNode({ outcome }: SettledEntry): string | null {
  const effects = outcome.outcome === 'accepted' ? outcome.effects : [];
  for (const one of effects) if (one.effect === 'claimed' && one.renewal === 0) return one.node;
  return null;
}
