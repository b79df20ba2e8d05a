/** Lets a request travel beside the push of its commits, instead of a round trip after it. */
import {
  DeciderWrapper,
  type Decider,
  type SubmitOptions,
} from '../../consensus/driver/decider.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import { missingCommits } from '../../repo/history/api.js';
import type { SharedReplica } from '../../sync/shared.js';
import { commitsToHandIn } from './requests/basisHere.js';

/** If the push takes longer, the caller repeats the request after it. */
const COMMITS_WAIT_MS = 1_000;
/** A session announces its commits only at its end, which is a round trip later. */
const COMMITS_POLL_MS = 4;

/** The answering side: passes an early request on only once its commits are stored here. */
export class EarlyRequestGate extends DeciderWrapper {
  constructor(
    next: Decider,
    private readonly shared: SharedReplica,
  ) {
    super(next);
  }

  override async submit(
    requests: readonly SignedRequest[],
    { isEarly = false, ...options }: SubmitOptions,
  ): Promise<number> {
    if (!isEarly) return super.submit(requests, options);
    const { shared } = this;
    const { replica } = shared;
    const { clock } = replica.ports;
    const startMs = clock.monotonicMs();
    const waitedMs = (): number => clock.monotonicMs() - startMs;
    const commits = await shared.read(() => commitsToHandIn(replica, requests));
    while (await shared.read(() => missingCommits(replica.history, commits).size > 0)) {
      if (waitedMs() >= Math.min(COMMITS_WAIT_MS, options.timeoutMs / 2))
        throw new WnError('busy', 'the commits that go with the request haven’t arrived');
      await sleep(clock, COMMITS_POLL_MS);
    }
    return super.submit(requests, {
      ...options,
      timeoutMs: Math.max(0, options.timeoutMs - waitedMs()),
    });
  }
}
