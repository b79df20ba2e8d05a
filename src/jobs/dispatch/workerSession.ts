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
        for (const message of messages) await this.handle(message);
        // A worker that doesn't read must not fill the anchor's memory.
        await channel.sent();
      }
    } finally {
      cancel();
      if (this.port !== null) this.dispatcher.leave(this.port);
      await Promise.all([channel.close(), ...calls]);
    }
  }

  private async handle(message: ToLeader): Promise<void> {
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
        const reply = message.say === 'store' ? this.store(message) : this.submit(message);
        const answered = this.answer(port, message.call, reply).finally(() =>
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

  private async answer(port: WorkerPort, call: number, reply: Promise<ToWorker>): Promise<void> {
    try {
      this.channel.send(await reply);
      // This shares the reply's frame, and saves the worker its next ping.
      this.dispatcher.sendStatus(port);
    } catch (error) {
      if (!(error instanceof WnError)) this.workspace.onError(error);
      const code = error instanceof WnError ? error.code : 'unknown_outcome';
      this.channel.send({ say: 'failed', call, code });
    }
  }

  /** Fails unless all commits show here. The worker then sends them in a sync session. */
  private async store({ call, runs }: Message<'store'>): Promise<ToWorker> {
    const { pending, rejected } = await this.call.ingest(runs);
    if (pending + rejected.length > 0) throw new WnError('conflict', 'commits are missing');
    return { say: 'stored', call };
  }

  private async submit(message: Message<'submit'>): Promise<ToWorker> {
    const { call, requests, wantsProofs, isRecord } = message;
    const { voter, shared } = this.workspace;
    let outcomes: readonly SettledEntry[] = [];
    await this.dispatcher.nextRound();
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
    const tokens = hasClaims ? await shared.read(() => this.tokensOf(outcomes)) : null;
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
