/** A flood of strong requests from a member who is allowed to make them. */
import { randomBytes } from 'node:crypto';
import { decodeCanonical, type Canonical } from '../../../src/core/encoding/canonical.js';
import { WnError } from '../../../src/core/errors.js';
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import { rootNode } from '../../../src/core/model/ids.js';
import {
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_RECORDS_BATCH_BYTES,
  STRONG_REQUEST_BYTES_MAX,
} from '../../../src/consensus/limits.js';
import { RpcClient } from '../../../src/consensus/driver/rpcClient.js';
import { withFragmentation } from '../../../src/consensus/driver/pieces.js';
import { encodeCall } from '../../../src/consensus/driver/rpcMessages.js';
import { groupId } from '../../../src/consensus/strong/group.js';
import { encodeRequest, signRequests } from '../../../src/consensus/strong/request.js';
import type { SignedRequest } from '../../../src/consensus/strong/types.js';
import { nodeClock } from '../../../src/node/clock.js';
import type { Member, Target } from '../../support/hostileMember.js';
import { rounds } from '../../support/seed.js';

export const TERMS = { timeoutMs: 20_000, hops: 0 };

/** Requests under a single signature, all for the same field. */
export function requests(
  { next, identity, signer }: Member,
  count: number,
  value: Canonical = 1,
): readonly SignedRequest[] {
  const chain = decodeCanonical(identity.credential) as readonly (readonly Canonical[])[];
  const caps = chain.flatMap(([cap, sig]) =>
    cap instanceof Uint8Array && sig instanceof Uint8Array ? [{ cap, sig }] : [],
  );
  const set = { action: 'set', node: rootNode(next.ws), path: ['n'], type: 0, value } as const;
  const common = { group: groupId(next.ws), author: identity.device, cap: next.cap ?? '', caps };
  const hlc = hlcFromMs(Date.now());
  const encoded = Array.from({ length: count }, () =>
    encodeRequest({
      ...common,
      ...{ hlc, nonce: randomBytes(16), creationSteps: [], actions: [set], expects: [] },
    }),
  );
  return signRequests(encoded, signer);
}

type Next = () => readonly SignedRequest[];

/** The kinds of messages that he sends. */
function kinds(mallory: Member): readonly Next[] {
  const eachSigned = (count = STRONG_FORWARDED_TOGETHER_MAX): readonly SignedRequest[] =>
    Array.from({ length: count }, () => requests(mallory, 1)).flat();
  const unsigned = requests(mallory, 1).map((one) => ({ ...one, sig: new Uint8Array(64) }));
  const theSame = eachSigned();
  const long = new Uint8Array(STRONG_REQUEST_BYTES_MAX - 4_096);
  return [
    () => eachSigned(),
    // An anchor refuses this batch only after it has checked all earlier requests.
    () => [...eachSigned(STRONG_FORWARDED_TOGETHER_MAX - 1), ...unsigned],
    () => theSame,
    () => requests(mallory, STRONG_RECORDS_BATCH_BYTES / STRONG_REQUEST_BYTES_MAX, long),
  ];
}

/**
 * For each kind, the number of connections on which he reads the answers, and also of those on
 * which he doesn't.
 */
const LINES_OF_A_KIND = rounds(3);

export class Flood {
  private readonly lines: { readonly close: () => Promise<void> }[] = [];
  private readonly working: Promise<void>[] = [];
  private readonly said = new Map<string, number>();

  static async begin(mallory: Member, target: Target): Promise<Flood> {
    const flood = new Flood();
    const asking: (() => Promise<void>)[] = [];
    for (const next of kinds(mallory)) {
      for (let at = 0; at < LINES_OF_A_KIND; at++) {
        const [heard, unheard] = [
          await mallory.ask(target),
          withFragmentation(await mallory.ask(target)),
        ];
        const line = new RpcClient(heard, nodeClock);
        flood.lines.push(line, unheard);
        const sent = (): Promise<void> =>
          unheard.send(encodeCall({ ask: 'submit', ...TERMS, requests: next() }));
        asking.push(
          () => flood.repeat(() => line.submit(next(), TERMS), 'answered'),
          () => flood.repeat(sent, 'sent, no answer read'),
        );
      }
    }
    flood.working.push(...asking.map((ask) => ask()));
    return flood;
  }

  /** Repeats until the connection is closed. */
  private async repeat(ask: () => Promise<unknown>, done: string): Promise<void> {
    for (;;) {
      const said = await ask().then(() => done, codeOf);
      if (said === 'unreachable') return;
      this.said.set(said, (this.said.get(said) ?? 0) + 1);
    }
  }

  /** Returns the number of messages by result. */
  async end(): Promise<string> {
    for (const line of this.lines) await line.close();
    await Promise.all(this.working);
    return [...this.said].map(([what, count]) => `${count} ${what}`).join(', ');
  }
}

function codeOf(error: unknown): string {
  if (error instanceof WnError) return error.code;
  throw error;
}
