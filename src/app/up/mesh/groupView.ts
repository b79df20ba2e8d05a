/** What the choice of links needs to know from the workspace: its members, and who decides. */
import { isRunnerCap } from '../../../caps/cap.js';
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import { hlcMs } from '../../../core/model/hlc.js';
import type { DeviceId } from '../../../core/model/ids.js';
import { omitsFolders } from '../../../repo/omittedFolders.js';
import type { Replica } from '../../../repo/replica.js';
import { rightsChangedSince, type ReplicaPosition } from '../../live/changes.js';
import type { LiveWorkspace } from '../../live/liveWorkspace.js';
import { endpointOrNull } from '../../remotes/endpoint.js';
import { lastWrites } from '../../results/authorship.js';
import { ledgerStoreOf } from '../../workspace/ledger.js';
import type { Ways } from '../ways/ways.js';
import { isSmallGroup, type LinkNeeds, type PlannedMember } from './linkPlan.js';
import { LINK_FLAGS } from './rings.js';

/** Rights also end by the clock, and the times of the members' last commits change. */
const MEMBERS_FRESH_MS = 60_000;

export class GroupView {
  /** The other devices that have written here and still have a right. */
  members: readonly PlannedMember[] = [];
  private voters: readonly { readonly device: DeviceId; readonly address: string }[] = [];
  private read = { atMs: -Infinity, logs: 0, strong: -1 };

  constructor(
    private readonly live: LiveWorkspace,
    private readonly lastSeenMs: (device: DeviceId) => number | null,
  ) {}

  /** Calls `changed` once before it resolves, and again whenever members or voters may differ. */
  async watch(changed: () => void): Promise<void> {
    const { live } = this;
    await live.read(() => this.readMembers(null));
    await this.readVoters();
    changed();
    live.sessions.listen(() => this.chooseHub());
    this.chooseHub();
    live.start(async () => {
      let isFirst = true;
      for await (const isNews of live.changes((since) =>
        this.readMembers(isFirst ? null : since),
      )) {
        isFirst = false;
        if ((await this.readVoters()) || isNews) changed();
        this.chooseHub();
      }
    });
  }

  /** `followed` are the devices for which the follower of a remote has asked. */
  needs(ways: Ways, followed: ReadonlySet<DeviceId>): LinkNeeds {
    const { replica, location } = this.live.repository;
    const remotes = replica.config.remotes.flatMap((remote) => {
      const { device = null, isDirect = false } = endpointOrNull(remote, location.root) ?? {};
      const isAnchor = isDirect && replica.config.knownAnchors?.includes(remote.url) === true;
      return device === null ? [] : { device, isWanted: !isAnchor || followed.has(device) };
    });
    const { deciders } = this;
    // A copy that leaves out folders lacks their large files, so it can't be the only path.
    const flags =
      (omitsFolders(replica.config) ? 0 : LINK_FLAGS.continuesRing) |
      (ways.has('dht') ? LINK_FLAGS.usesDht : 0) |
      (ways.has('relay') ? LINK_FLAGS.usesRelay : 0);
    return {
      flags,
      required: [...remotes.map(({ device }) => device), ...deciders],
      unwanted: remotes.flatMap(({ device, isWanted }) => (isWanted ? [] : device)),
      voters: this.voters.map(({ device }) => device),
      decides: deciders.includes(replica.device),
    };
  }

  /** The voters without an address. A claim reaches them only through a link. */
  private get deciders(): readonly DeviceId[] {
    return this.voters.flatMap(({ device, address }) => (address === '' ? device : []));
  }

  /** A decider outside the local network would send a copy for each device over the internet. */
  private chooseHub(): void {
    const { sessions, shared } = this.live;
    const isNear = (device: DeviceId): boolean =>
      sessions.of(device).some(({ way }) => way === 'lan');
    shared.sources.setHub(this.deciders.find(isNear) ?? null);
  }

  /** Returns false if nothing has happened that could change them. */
  private readMembers(since: ReplicaPosition | null): boolean {
    const { replica } = this.live.repository;
    const [atMs, logs] = [replica.ports.clock.monotonicMs(), replica.history.allLogs().length];
    const isFresh = logs === this.read.logs && atMs - this.read.atMs < MEMBERS_FRESH_MS;
    if (since !== null && isFresh && !rightsChangedSince(replica, since)) return false;
    this.members = this.membersOf(replica);
    this.read = { ...this.read, atMs, logs };
    return true;
  }

  private membersOf(replica: Replica): readonly PlannedMember[] {
    const nowMs = replica.ports.clock.wallMs();
    return [...lastWrites(replica)].flatMap(([device, time]) => {
      const right = device === replica.device ? null : replica.authority.actingCap(device, nowMs);
      if (right === null) return [];
      const activeMs = Math.max(hlcMs(time), this.lastSeenMs(device) ?? 0);
      return { device, activeMs, isRunner: isRunnerCap(right.cap) };
    });
  }

  /** Returns true if they have changed. A small group is fully linked, and needn't open the ledger. */
  private async readVoters(): Promise<boolean> {
    const { replica } = this.live.repository;
    const strong = replica.strong.index;
    if (strong === this.read.strong || isSmallGroup(this.members)) return false;
    const ledger = await ledgerStoreOf(replica).open().catch(rethrowIfBug);
    if (ledger instanceof WnError) return false;
    this.read = { ...this.read, strong };
    const before = JSON.stringify(this.voters);
    const { voters, outgoing } = ledger.state.configuration;
    this.voters = [...voters, ...outgoing].map(({ device, address }) => ({ device, address }));
    return JSON.stringify(this.voters) !== before;
  }
}
