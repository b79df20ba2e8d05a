/**
 * Reports steps of Raft as events for etcd-io/raft's TLA+ trace validation
 * (`tla/Traceetcdraft.tla`), with the names and fields that it expects. The specification has no
 * pre-votes, so a pre-candidate is reported in its previous role.
 */
import { hardStateOf, type Raft } from '../../../src/consensus/raft/state.js';
import type { RaftConfig, Index, Message, MessageType } from '../../../src/consensus/raft/types.js';
import type { RaftTraceEvent, Term } from '../../../src/consensus/raft/types.js';

/** A step of the machine in the format of `Traceetcdraft.tla`, with ids as decimal text. */
export interface TraceEvent {
  readonly name: string;
  readonly nid: string;
  readonly state: { readonly term: Term; readonly vote: string; readonly commit: Index };
  readonly role: string;
  /** The last index. */
  readonly log: Index;
  readonly conf: readonly [readonly string[], readonly string[]];
  readonly msg?: Readonly<Record<string, string | number | boolean>>;
  readonly prop?: Readonly<Record<string, unknown>>;
}

type TracedRole = 'StateFollower' | 'StateCandidate' | 'StateLeader';

const MESSAGES: Readonly<Partial<Record<MessageType, string>>> = {
  MsgApp: 'AppendEntriesRequest',
  MsgHeartbeat: 'AppendEntriesRequest',
  MsgSnap: 'AppendEntriesRequest',
  MsgAppResp: 'AppendEntriesResponse',
  MsgHeartbeatResp: 'AppendEntriesResponse',
  MsgVote: 'RequestVoteRequest',
  MsgVoteResp: 'RequestVoteResponse',
};

const ACTIONS = { voter: 'AddNewServer', learner: 'AddLearner', remove: 'RemoveServer' } as const;

/** Returns a listener for Raft that passes on its steps as events. */
export function tracer(write: (event: TraceEvent) => void): NonNullable<RaftConfig['onStep']> {
  /** The last role and term reported for each machine; missing before its `InitState`. */
  const told = new WeakMap<Raft, { role: TracedRole; term: Term }>();
  return (r, step) => {
    const before = told.get(r);
    if (before === undefined && step !== 'InitState') return;
    const role = roleOf(r, before?.role ?? 'StateFollower');
    if (typeof step === 'string') told.set(r, { role, term: r.term });
    const isNews = before?.role !== role || before.term !== r.term;
    if (step === 'BecomeFollower' && !isNews) return;
    const { term, vote, commit } = hardStateOf(r);
    const { voters, votersOutgoing } = r.tracker.conf;
    for (const told of eventsOf(r, step)) {
      write({
        nid: String(r.id),
        state: { term, vote: String(vote), commit },
        role,
        log: r.log.lastIndex(),
        conf: [voters.map(String), votersOutgoing.map(String)],
        ...told,
      });
    }
  };
}

function roleOf({ role }: Raft, before: TracedRole): TracedRole {
  switch (role) {
    case 'follower':
      return 'StateFollower';
    case 'candidate':
      return 'StateCandidate';
    case 'leader':
      return 'StateLeader';
    case 'preCandidate':
      return before;
  }
}

function eventsOf(
  r: Raft,
  step: RaftTraceEvent,
): readonly Pick<TraceEvent, 'name' | 'msg' | 'prop'>[] {
  if (typeof step === 'string') return [{ name: step }];
  if ('sent' in step) {
    const kind = MESSAGES[step.sent.type];
    if (kind === undefined) return [];
    const msg = messageFields(step.sent);
    const own = step.sent.type === 'MsgApp' ? r.tracker.progress.get(step.sent.from) : undefined;
    const prop = own && { match: own.match, next: own.next };
    return [{ name: `Send${kind}`, msg, ...(prop && { prop }) }];
  }
  if ('received' in step) {
    const kind = MESSAGES[step.received.type];
    return kind === undefined
      ? []
      : [{ name: `Receive${kind}`, msg: messageFields(step.received) }];
  }
  if ('appended' in step) {
    return step.appended.flatMap(({ type }) => (type === 'normal' ? [{ name: 'Replicate' }] : []));
  }
  if ('proposed' in step) {
    const changes = step.proposed.changes.flatMap(({ type, id }) =>
      type === 'update' ? [] : [{ nid: String(id), action: ACTIONS[type] }],
    );
    return changes.length > 0 ? [{ name: 'ChangeConf', prop: { cc: { changes } } }] : [];
  }
  const newconf = step.activated.voters.map(String);
  const cc = newconf.length === 0 ? {} : { newconf };
  return [{ name: 'ApplyConfChange', prop: { cc } }];
}

function messageFields(m: Message): Readonly<Record<string, string | number | boolean>> {
  const isSnapshot = m.type === 'MsgSnap';
  // A snapshot counts as an append of the whole log up to it.
  const entries = isSnapshot ? (m.snapshot?.metadata.index ?? 0) : m.entries.length;
  // A receiver commits no further than the message's last entry.
  const commit = m.type === 'MsgApp' ? Math.min(m.commit, m.index + entries) : m.commit;
  // The answer to a leader of an earlier term accepts nothing.
  const isStale = m.type === 'MsgAppResp' && m.index === 0;
  return {
    type: m.type,
    term: m.term,
    from: String(m.from),
    to: String(m.to),
    entries,
    logTerm: isSnapshot ? 0 : m.logTerm,
    index: isSnapshot ? 0 : m.index,
    commit,
    vote: '0',
    reject: m.reject || isStale,
    rejectHint: m.rejectHint,
  };
}
