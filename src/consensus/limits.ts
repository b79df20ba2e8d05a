/**
 * Limits of strong commits and consensus groups; `core/limits.ts` has the others. Sizes are in
 * bytes. Values marked (format) are fixed within a format version.
 */
import { CBOR_BYTES_MAX } from '../core/limits.js';

const [KIB, MIB] = [1024, 1024 * 1024];

// Strong commits (src/consensus/strong): sizes of requests and entries (format)
export const STRONG_REQUEST_BYTES_MAX = 256 * KIB;
export const STRONG_ACTIONS_MAX = 1_024;
export const STRONG_EXPECTATIONS_MAX = 1_024;
export const CLAIM_CANDIDATES_MAX = 256;
/** Limit on the requests that share one signature. */
export const STRONG_SIGNED_TOGETHER_MAX = 65_536;
export const STRONG_LEASE_MS_MIN = 1_000;
export const STRONG_LEASE_MS_MAX = 24 * 3_600_000;
/** Used if the caller gives no lease. */
export const STRONG_LEASE_MS_DEFAULT = 10 * 60_000;
export const STRONG_TIMEOUT_MS = 5_000;
/**
 * Time that a child process gets to exit before it is killed, after its claim is lost or `wn` is
 * asked to stop.
 */
export const CLAIM_COMMAND_STOP_GRACE_MS = 10_000;
/** Total size of the text parts of a field's path. */
export const STRONG_FIELD_PATH_BYTES_MAX = 1 * KIB;
export const STRONG_ADDRESS_BYTES_MAX = 1 * KIB;
/** Size limit of each list in a configuration: voters, outgoing members and learners. */
export const STRONG_MEMBERS_MAX = 32;
/**
 * Largest age of a request's timestamp relative to its entry's; an older request is rejected as
 * `stale`.
 */
export const STRONG_STAMP_AGE_MAX_MS = 24 * 3_600_000;
/** Size limit of an entry's data: request, signature and the Merkle path to the signed root. */
export const STRONG_ENTRY_BYTES_MAX = STRONG_REQUEST_BYTES_MAX + 4 * KIB;

// Strong commits: state kept by the evaluation (format)
/**
 * Limit on the answered requests that the state remembers to detect repeats. Of evicted requests,
 * it keeps only each author's latest timestamp.
 */
export const STRONG_REMEMBERED_REQUESTS_MAX = 262_144;
export const STRONG_FIELDS_PER_NODE_MAX = 512;
/** The state stores a longer field value as its hash. */
export const STRONG_INLINE_VALUE_BYTES_MAX = 1 * KIB;

// Strong commits: receipts
export const STRONG_RECEIPT_BYTES_MAX = CBOR_BYTES_MAX;

// The strong ledger on disk
/** Most entries to evaluate again on opening; beyond that, a checkpoint is written. */
export const STRONG_CHECKPOINT_ENTRIES = 4_096;
/**
 * A command writes a checkpoint only if opening the ledger would evaluate more entries than this.
 */
export const COMMAND_CHECKPOINT_ENTRIES_MIN = 8;

// Raft (src/consensus/raft): defaults, and limits of a member's queues
export const RAFT_MSG_BYTES_MAX = 1 * MIB;
export const RAFT_APPLYING_BYTES_MAX = 16 * MIB;
export const RAFT_UNCOMMITTED_BYTES_MAX = 64 * MIB;
export const RAFT_INFLIGHT_MSGS_MAX = 256;
export const RAFT_INFLIGHT_BYTES_MAX = 16 * MIB;
/** Reads that wait for a quorum's confirmation, or for the first commit of the leader's term. */
export const RAFT_READS_MAX = 16_384;
/** Members that one configuration change may add, remove or convert. */
export const RAFT_CONF_CHANGES_MAX = 64;

// A running group member (src/consensus/driver)
export const RAFT_ELECTION_TICKS = 10;
export const RAFT_HEARTBEAT_TICKS = 1;
/** A record of the write-ahead log: an entry with its frame. */
export const RAFT_RECORD_BYTES_MAX = 2 * MIB;
export const STRONG_FRAME_BYTES_MAX = 4 * MIB;
export const STRONG_FORWARDED_TOGETHER_MAX = 256;
/** A follower ignores new entries whose time is further ahead of its own clock than this. */
export const LEADER_CLOCK_AHEAD_MAX_MS = 2 * 60_000;
export const STRONG_RECORDS_BATCH_BYTES = 1 * MIB;
/** Open requests at one member. */
export const STRONG_OPEN_REQUESTS_MAX = 4_096;
/** Open requests of one device at one member. */
export const STRONG_OPEN_REQUESTS_PER_DEVICE_MAX = STRONG_OPEN_REQUESTS_MAX / 4;

// Calls to a decider on another device (src/consensus/driver/rpcMessages.ts)
export const STRONG_RPC_CBOR_ITEMS_MAX = 65_536;
/** Longest timeout that a caller may ask for. */
export const STRONG_RPC_TIMEOUT_MS_MAX = 60_000;
/** Time after which an unused connection is closed. */
export const STRONG_RPC_IDLE_MS = 60_000;

// Voting anchors (src/app/group/voter.ts)
/** Length of Raft's tick. A follower starts an election after 10 to 20 ticks without a leader. */
export const STRONG_TICK_MS = 100;
/** Time that a stopping leader waits for another voter to take over. */
export const STRONG_HANDOVER_MS = 2_000;
/** Longest delay before certified entries are written to the ledger. */
export const LEDGER_WRITE_DELAY_MS = 200;
/**
 * How long the outbox delays certificates and commit indexes, to send them together with new
 * entries. If no entries come, it sends them after at most three times this delay.
 */
export const STRONG_PIGGYBACK_MS = 20;
/** Time after which unanswered requests are submitted again. */
export const STRONG_RESUBMIT_MS = 1_000;

// Connections between members of a group (src/consensus/driver/links.ts)
/** Size of a connection's send queue; frames beyond it are dropped. */
export const STRONG_SEND_QUEUE_BYTES_MAX = 16 * MIB;
/**
 * An idle side sends an empty message at this interval. After `STRONG_SILENCE_TIMEOUT_MS` without one, the
 * connection is closed.
 */
export const STRONG_KEEPALIVE_MS = 1_000;
export const STRONG_SILENCE_TIMEOUT_MS = 4_000;
/** Delay between attempts to reach a member: doubles each time, with jitter. */
export const REDIAL_BACK_OFF = { firstMs: 100, maxMs: 2_000 };

/** Where a device keeps its requests until it learns their outcome. */
export const PENDING_REQUESTS_FOLDER = 'strong/pending';

/** The records of the roster that one entry writes. */
export const ROSTER_OUTCOME_BYTES_MAX = 1024 * 1024;
/** The links above a member's capability in a proof. They take about half of an entry. */
export const PROOF_LINKS_MAX = 480;
