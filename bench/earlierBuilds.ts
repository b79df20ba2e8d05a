/**
 * Adds builds of the CI recipe (docs/guide/ci.md) to the founder's copy, much faster than commands
 * can. Each has a runner of its own, with two commits and three entries of the strong log. The founder
 * must be the only voter.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { creationSteps } from '../src/app/group/requests/creationChains.js';
import { ledgerStoreOf } from '../src/app/workspace/ledger.js';
import { encodeCap } from '../src/caps/cap.js';
import { decodeTicket, redeemTicket, type Ticket } from '../src/caps/ticket.js';
import { decideAsLoneVoter } from '../src/consensus/ledger/loneVoter.js';
import { withBasis } from '../src/consensus/strong/basis.js';
import { encodeRequest, signRequests } from '../src/consensus/strong/request.js';
import type { Action } from '../src/consensus/strong/types.js';
import { toHex } from '../src/core/bytes.js';
import { LOCK_TIMEOUT_MS } from '../src/core/limits.js';
import type { Commit } from '../src/core/model/commit.js';
import { signerFromSeed, type Signer } from '../src/core/model/crypto.js';
import { hlcFromMs } from '../src/core/model/hlc.js';
import { register } from '../src/crdt/register.js';
import { CommitAuthor } from '../src/repo/author.js';
import type { Replica } from '../src/repo/replica.js';
import { signAndBufferOwnCommits } from '../src/repo/writer.js';
import { nodeAt } from '../src/tree/commit/workCopy.js';
import { openCopy, wnIn, type Copy } from './longHistory.js';

export const COUNTERS = 'counters.md';
export const DEPLOY = 'deploy.md';
const BUILDS_PER_FOLD = 50;

export async function addBuilds(founder: Copy, ticketFile: string, count: number): Promise<void> {
  mkdirSync(join(founder.root, 'builds'));
  writeFileSync(join(founder.root, 'builds/0.txt'), 'none\n');
  writeFileSync(join(founder.root, COUNTERS), '---\nbuild: 0\n---\n');
  writeFileSync(join(founder.root, DEPLOY), 'Whoever has the claim on this file may deploy.\n');
  wnIn(founder, 'commit', '-m', 'pipeline');
  wnIn(founder, 'set', COUNTERS, 'build=0', '--strong');
  const ticket = decodeTicket(readFileSync(ticketFile, 'utf8').trim(), Date.now());
  const repository = await openCopy(founder);
  const [{ replica }, voter] = [repository, await repository.signer()];
  await replica.transact(async () => {
    let last: readonly Commit[] = [];
    for (let number = 1; number <= count; number++) {
      last = [await addBuild(replica, voter, ticket, number, last)];
      if (number % BUILDS_PER_FOLD === 0 || number === count)
        await ledgerStoreOf(replica).grow(LOCK_TIMEOUT_MS, () => Promise.resolve());
    }
  });
  await repository.own.updateFiles();
  await repository.close();
}

/** Returns the build's last commit, which the next build hands in. */
async function addBuild(
  replica: Replica,
  voter: Signer,
  ticket: Ticket,
  number: number,
  toHandIn: readonly Commit[],
): Promise<Commit> {
  const { rng, placeMark } = replica.ports;
  const signer = signerFromSeed(rng.bytes(32));
  const caps = redeemTicket(ticket, signer.publicKey, Date.now(), rng, true);
  const asRunner = Object.create(replica, { device: { value: signer.publicKey } }) as Replica;
  const place = { epoch: toHex(rng.bytes(8)), mark: placeMark };
  const author = new CommitAuthor(asRunner, replica.intake, place, { deviceName: 'ci', caps });
  const joined = author.commit(await author.draft('join')).last;
  await signAndBufferOwnCommits(asRunner, signer);
  await ledgerStoreOf(replica).append(LOCK_TIMEOUT_MS, async (ledger) => {
    const decide = async (node: string, action: Action, commits = [joined]): Promise<number> => {
      const basis = new Map(commits.map(({ log, header }) => [log, header.seq]));
      const request = encodeRequest({
        ...withBasis({ actions: [action], expects: [] }, basis),
        ...{ group: ledger.state.group.id, author: signer.publicKey, cap: caps.at(-1)!.id },
        ...{ hlc: hlcFromMs(Date.now()), nonce: rng.bytes(16) },
        caps: caps.flatMap(({ cap, sig }) => (sig === null ? [] : { cap: encodeCap(cap), sig })),
        creationSteps: [creationSteps(replica, ledger, node, new Map())],
      });
      const lone = { member: 1, signer: voter, term: ledger.state.term, nowMs: Date.now() };
      const [settled] = await decideAsLoneVoter(ledger, lone, signRequests([request], signer));
      if (settled?.outcome.outcome !== 'accepted')
        throw new Error(JSON.stringify(settled?.outcome));
      return settled.index;
    };
    const [counters, deploy] = [nodeAt(replica, COUNTERS), nodeAt(replica, DEPLOY)];
    const field = { node: counters, path: ['build'], type: register.number };
    await decide(counters, { action: 'set', ...field, value: number }, [joined, ...toHandIn]);
    const token = await decide(deploy, { action: 'claim', nodes: [deploy], leaseMs: 120_000 });
    await decide(deploy, { action: 'unclaim', node: deploy, token });
  });
  const draft = author.draftInLog(`build ${number}`);
  const node = draft.create(nodeAt(replica, 'builds'), `${number}.txt`, 'file');
  const runs = [[0, `${toHex(rng.bytes(20))}\n`]] as const;
  draft.add({ op: 'text', node, base: null, runs, tombstones: false, instead: [] });
  const { last } = author.commit(draft);
  await signAndBufferOwnCommits(asRunner, signer);
  return last;
}
