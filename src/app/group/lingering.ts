/**
 * Lets a voter that runs only for a command finish a change of the group first. The other members
 * can't reach it afterwards, and nobody else may have what they need.
 */
import { STRONG_HANDOVER_MS, STRONG_TICK_MS } from '../../consensus/limits.js';
import { isJoint, membersOf } from '../../consensus/strong/configuration.js';
import type { Replica } from '../../repo/replica.js';
import { sleep } from '../../core/retry.js';
import type { Context } from '../workspace/context.js';
import { probeMember } from './callMember.js';
import type { Voter } from './voter.js';

/** Doesn't wait for members that can't be reached. `before` is the configuration at the start. */
export async function linger(
  context: Context,
  replica: Replica,
  voter: Voter,
  before: number,
): Promise<void> {
  const { clock } = replica.ports;
  const untilMs = clock.monotonicMs() + STRONG_HANDOVER_MS;
  for (;;) {
    const { configuration } = voter.ledger.state;
    const { index, learners } = configuration;
    const isOver = !isJoint(configuration);
    if (isOver && index === before && learners.length === 0) return;
    const leftMs = untilMs - clock.monotonicMs();
    if (leftMs <= 0) return;
    const timeout = new AbortController();
    const cancel = clock.after(leftMs, () => timeout.abort());
    const asked = membersOf(configuration).map((member) =>
      probeMember(context, replica, member, leftMs, { signal: timeout.signal }),
    );
    const heard = (await Promise.all(asked).finally(cancel)).filter((one) => one !== null);
    if (isOver && heard.every((one) => one !== 'voteless' && one.commit >= index)) return;
    await sleep(clock, STRONG_TICK_MS);
  }
}
