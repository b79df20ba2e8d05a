/** Fetches what damage has destroyed, for `wn fsck --repair`. It is a pull that writes no files. */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { incompleteCommits } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { syncWithMember } from '../group/callMember.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { ExchangeContext } from '../remotes/exchangeContext.js';
import { exchangeWithOne } from '../remotes/exchangeOne.js';
import type { RemoteFailure } from '../remotes/oldVersions.js';
import { otherAnchors } from '../servers/anchorPeers.js';
import type { Context } from '../workspace/context.js';
import { LEDGER_SUBJECT } from '../workspace/ledgerDamage.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { checkForDamage } from '../workspace/healing.js';
import type { Repository } from '../workspace/repository.js';
import { pullWithoutFiles } from '../remotes/exchangeAll.js';

interface Source {
  readonly name: string;
  readonly pull: () => Promise<WnError | null>;
}

/** Asks one remote after the other, until nothing is missing. An anchor asks the other anchors. */
export async function healFromRemotes(
  context: Context,
  repository: Repository,
): Promise<readonly RemoteFailure[]> {
  const { replica, work } = repository;
  const exchange = new ExchangeContext(context, repository, { searchesAll: true });
  const isAnchor = replica.ports.isBare === true;
  await checkForDamage(exchange.shared, {
    budget: new UpkeepBudget('command'),
    isForced: true,
    dir: isAnchor ? undefined : work.dir,
  });
  if (!lacksData(replica)) return [];
  const failed: RemoteFailure[] = [];
  for (const { name, pull } of await sourcesOf(exchange)) {
    const error = await pull();
    if (error?.code === 'interrupted') throw error;
    if (!lacksData(replica)) break;
    const why = error === null ? ['it lacks the damaged data, too'] : [error.message, error.hint];
    failed.push({ name, message: why.filter((each) => each !== undefined).join('; ') });
  }
  return failed;
}

/** For a loss that leaves no trace here. A remote that fails is left to the next sync. */
export async function pullFromAll(context: Context, repository: Repository): Promise<void> {
  const exchange = new ExchangeContext(context, repository, { searchesAll: true });
  for (const { pull } of await sourcesOf(exchange)) {
    const error = await pull();
    if (error?.code === 'interrupted') throw error;
  }
}

/** Heals each storage as far as this copy can, and deletes the damaged files that are left there. */
export async function acceptLossInStorages(
  context: Context,
  repository: Repository,
): Promise<{ readonly lost: readonly string[]; readonly failed: readonly RemoteFailure[] }> {
  const exchange = new ExchangeContext(context, repository, { acceptsLoss: true });
  const failed: RemoteFailure[] = [];
  for (const remote of repository.replica.config.remotes) {
    if (!endpointOrNull(remote, repository.location.root)?.storage) continue;
    const { shortfall: error } = await exchangeWithOne(exchange, remote, 'push', 'bestEffort');
    if (error?.code === 'interrupted') throw error;
    if (error !== null) failed.push({ name: remote.name, message: error.message });
  }
  return { lost: exchange.givenUp, failed };
}

function lacksData({ knownDamage, history }: Replica): boolean {
  return (
    knownDamage.lacksData ||
    LEDGER_SUBJECT in knownDamage.state.others ||
    incompleteCommits(history).length > 0
  );
}

async function sourcesOf(exchange: ExchangeContext): Promise<readonly Source[]> {
  if (exchange.here.replica.ports.isBare === true) return anchorsOf(exchange);
  return exchange.here.replica.config.remotes.map((remote) => ({
    name: remote.name,
    async pull() {
      if (!meansAllLanMembers(remote.url))
        return (await exchangeWithOne(exchange, remote, 'pull', 'bestEffort')).shortfall;
      const lan = { name: remote.name, remembered: false, required: true };
      const { verdict } = await pullWithoutFiles(exchange, [], 'bestEffort', { lan });
      return verdict.reached.length > 0 ? null : (verdict.shortfalls[0]?.error ?? null);
    },
  }));
}

async function anchorsOf({ context, shared }: ExchangeContext): Promise<readonly Source[]> {
  const { signal } = context.interruption;
  const members = await otherAnchors(shared.replica).catch(rethrowIfBug);
  if (members instanceof WnError || members.length === 0) {
    const error = new WnError('unreachable', 'this anchor knows no other anchor to ask', {
      hint: `start the anchor; the next ${commandName('sync')} of a device, or another anchor, then heals it`,
    });
    return [{ name: 'the group', pull: () => Promise.resolve(error) }];
  }
  return members.map((member) => ({
    name: member.address,
    async pull() {
      const options = { mode: 'pull', withoutStrongLog: true, isSingle: true, signal } as const;
      const result = await syncWithMember(context, shared, member, options);
      return result instanceof WnError ? result : null;
    },
  }));
}
