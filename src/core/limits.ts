/**
 * The program's limits. `consensus/limits.ts` has those of strong commits. Sizes are in bytes
 * unless the name says otherwise. Limits marked (format) are fixed within a format version. The
 * others only bound what this program creates, or accepts at once. A tuning value with one user is
 * in that user's file.
 */

const [KIB, MIB] = [1024, 1024 * 1024];

// Encoding (format)
export const CBOR_DEPTH_MAX = 16;
/** Size of the encoding buffer that stays allocated. A larger value gets a temporary one. */
export const CBOR_BUFFER_BYTES_KEPT = 256 * KIB;
export const CBOR_BYTES_MAX = 8 * MIB;

// Commits (format)
export const DEPS_MAX = 64;
export const COMMIT_OP_GROUPS_MAX = 16;
export const OP_GROUP_BYTES_MAX = 1 * MIB;
export const COMMIT_OPS_MAX = 8_192;
export const CAP_DEPTH_MAX = 8;
export const COMMIT_MESSAGE_BYTES_MAX = 64 * KIB;
export const NAME_BYTES_MAX = 255;
/** The longest target of a link that Linux takes. Some file systems take less. */
export const LINK_TARGET_BYTES_MAX = 4_095;
/**
 * A commit whose stamp is further ahead of the local clock stays pending. Stored in the genesis
 * commit.
 */
export const CLOCK_AHEAD_MAX_MS = 120_000;
/**
 * If another device's commits and ours are both further ahead of the wall clock than this, the wall
 * clock is taken to be wrong (`tree/commit/clockAhead.ts`).
 */
export const CLOCK_DRIFT_MAX_MS = 600_000;

// Segments
export const FRAME_BYTES_MAX = 2 * MIB;
export const SEGMENT_BYTES_MAX = 8 * MIB;
export const SEALED_BLOCK_BYTES = 64 * KIB;
export const SEGMENT_HEADER_BYTES_MAX = 256;
/** The table of blocks at the front of a sealed segment, with its magic (format). */
export const SEALED_HEAD_BYTES_MAX = 4 * KIB;

// The log store
/** Cache of uncompressed segment blocks, for reading single commits. */
export const BLOCK_CACHE_BYTES = 4 * MIB;
export const SEALED_HEADS_CACHED_MAX = 256;
/**
 * After a damaged record, the search for the next whole one gives up after checksumming this much.
 */
export const DAMAGE_SCAN_BYTES_MAX = 64 * MIB;
export const LOG_PROBLEMS_MAX = 1_000;

// The largest op group that this program writes, well below the format's limits
export const OP_GROUP_BYTES_TARGET = 512 * KIB;
export const OP_GROUP_OPS_TARGET = 4_096;

// The tree
export const TREE_DEPTH_MAX = 64;
export const WORKNODES_MAX = 1_000_000;
export const REGISTER_BYTES_MAX = 64 * KIB;
export const TEXT_BYTES_MAX = 4 * MIB;
export const SET_ELEMENTS_MAX = 20_000;
export const FIELD_PATH_PARTS_MAX = 8;
export const NEW_FILE_BYTES_MAX = 100_000_000;
/** For all but photos and documents in a copy whose config lacks `takesLargeFiles`. */
export const NEW_FILE_BYTES_MAX_IN_OLDER_COPY = 1 * MIB;
/** Replaces both for automatic commits under the setting `up.allFiles`. */
export const NEW_FILE_BYTES_MAX_WHEN_UP = 2_000_000_000;
export const SIMILARITY_CANDIDATES_MAX = 1_000;
/** Limits for the backups of uncommitted edits. The size doesn't count edits that a person has discarded. */
export const OVERWRITTEN_FILES_KEPT_MS = 7 * 24 * 3_600_000;
export const OVERWRITTEN_FILES_BYTES_MAX = 256 * MIB;

// Reading files (src/tree)
/** Code that has mostly longer lines is minified or generated. */
export const HANDWRITTEN_LINE_BYTES_MAX = 2_000;
/** Larger code comes from a build. Merging two builds as texts would take minutes, and not run. */
export const HANDWRITTEN_CODE_BYTES_MAX = 1 * MIB;
/** Length of a new file's beginning that is searched for keys and tokens. */
export const SECRET_SCAN_BYTES = 64 * KIB;
/** Longest text that is parsed as YAML at once (front matter, `wn.yaml`), in UTF-16 units. */
export const YAML_CHARS_MAX = 256 * KIB;
/**
 * Limits on nesting, because the YAML library crashes on deeply nested text. Indicators (such as
 * `:` and `-`) and indentation are counted per line, brackets per text.
 */
export const YAML_INDICATORS_MAX = 64;
export const YAML_INDENT_MAX = 128;
export const YAML_BRACKETS_MAX = 256;

// Blobs: content-defined chunks
export const CHUNK_BYTES_MIN = 48 * KIB;
export const CHUNK_BYTES_AVG = 128 * KIB;
export const CHUNK_BYTES_MAX = 240 * KIB;
/** A copy may leave the old versions of a larger file to its remotes. */
export const LARGE_FILE_BYTES = 1 * MIB;

// Sync
export const SYNC_FRAME_BYTES_MAX = 256 * KIB;
export const SYNC_CREDIT_BYTES = 1 * MIB;
/** Credit once chunks are requested: one batch is made durable while the next one is on its way. */
export const SYNC_CHUNK_CREDIT_BYTES = 8 * MIB;
export const SYNC_UNPROVEN_FRAME_BYTES = 64 * KIB;
export const SYNC_WANTS_PER_PAGE = 4_096;
/** Stored commits of one device that are pending because of their time or missing dependencies. */
export const PENDING_COMMITS_MAX = 10_000;
export const PENDING_BYTES_MAX = 64 * MIB;
/** How long commits stay pending for an entry of the strong log that their authors had seen. */
export const ENTRY_WAIT_MS = 10 * 60_000;
/**
 * Limit on the logs of one device. It is high because each copied or restored repository begins a
 * new log, and a build machine may do that several times a day.
 */
export const DEVICE_LOGS_MAX = 8_192;

// The command line
export const LOCK_TIMEOUT_MS = 5_000;
export const QUERY_BYTES_MAX = 4 * KIB;
/** Nesting of parentheses and `not`. */
export const QUERY_DEPTH_MAX = 32;
export const ID_PREFIX_CHARS_MIN = 4;

// Fields (format)
/** Nesting of lists and maps in a field's value. Its op and its index record add further levels. */
export const VALUE_DEPTH_MAX = 8;

// Capabilities (format)
export const CAP_BYTES_MAX = 8 * KIB;
export const CAP_FIELDS_MAX = 64;
export const CAP_GRANTS_PER_COMMIT_MAX = 64;
export const CAP_REVOCATIONS_PER_COMMIT_MAX = 1_024;
/**
 * Ids in a creation chain, including the root's. Moves can make the chain longer than the tree is
 * deep.
 */
export const CREATION_CHAIN_IDS_MAX = 256;

// Capabilities: what this program keeps and hands out
export const CAP_SIGNATURES_CACHED_MAX = 4_096;
export const TICKET_BYTES_MAX = 16 * KIB;
/** Size limit of the payload that `wn request` prints: a device's key and name. */
export const CAP_REQUEST_BYTES_MAX = 512;
export const TICKET_ADDRESSES_MAX = 8;
export const TICKET_ADDRESS_BYTES_MAX = 1 * KIB;
/** Leaves room for a mail around the key. */
export const RECOVERY_FILE_BYTES_MAX = 1 * MIB;

// The ports on a real machine
/** Files that a storage keeps open for appending. */
export const OPEN_FILES_MAX = 32;
/** Largest file in the working directory. The hashes of all its chunks are in memory at once. */
export const WORKDIR_FILE_BYTES_MAX = 64_000_000_000;
/** Largest file that is read whole, such as an ignore file. */
export const WORKDIR_READ_BYTES_MAX = 256 * MIB;
/** Size limit of a file with a key, a passphrase or a device's settings. */
export const HOME_FILE_BYTES_MAX = 64 * KIB;
/** Two such keys fit into a node of the index's tree. */
export const INDEX_KEY_BYTES_MAX = 1_978;

// Sync sessions and bundles (src/sync): checked before anything is allocated for a peer
/** Payload bytes of one run. A run ends at a signature, so a sender can't cut it anywhere. */
export const SYNC_RUN_BYTES_MAX = FRAME_BYTES_MAX + 1 * MIB;
/** Preferred length of a run. */
export const SYNC_RUN_BYTES_TARGET = 16 * KIB;
export const SYNC_RUN_COMMITS_MAX = 16_384;
/** Size limit of a message after it was reassembled from its frames. */
export const SYNC_MESSAGE_BYTES_MAX = SYNC_RUN_BYTES_MAX + SYNC_FRAME_BYTES_MAX;
export const SYNC_MESSAGE_ITEMS_MAX = 65_536;
/**
 * A receiver grants new credit once it has stored this many bytes. That is a fraction of the whole
 * credit, so the sender can't wait forever.
 */
export const SYNC_CREDIT_STEP_BYTES = SYNC_CREDIT_BYTES / 8;
export const SYNC_HEADS_MAX = 32_768;
export const SYNC_HEADS_PER_PAGE = 2_048;
/** Branches of one forked log that we report to a peer. */
export const SYNC_FORK_BRANCHES_MAX = 16;
export const SYNC_PROTOCOL_VERSIONS_MAX = 16;
export const SYNC_CREDENTIAL_BYTES_MAX = 32 * KIB;
export const SYNC_ABSENT_BLOBS_MAX = 4_096;
/** Limit on the missing blobs that a session in follow mode requests again at once. */
export const SYNC_BLOBS_REQUESTED_AGAIN_MAX = 64;
export const SYNC_REJECTED_MAX = 256;
/** Refused runs that a session names to their sender. */
export const SYNC_REFUSED_NAMED_MAX = 32;
/** Frames of unknown types, from newer programs, that one session ignores. */
export const SYNC_UNKNOWN_FRAMES_MAX = 1_024;
/** The files that a side names when it reports that it couldn't write them. */
export const SYNC_UNWRITTEN_NAMED_MAX = 20;
export const SYNC_REASON_CHARS_MAX = 500;
export const SYNC_FORKS_REPORTED_MAX = 100;
export const SYNC_ADMISSION_MS = 10_000;
export const SYNC_IDLE_MS = 60_000;
/** Time limit for sending the last frames after a session has ended. */
export const SYNC_CLOSE_MS = 10_000;

// Text diffs: beyond these limits a diff replaces the whole hunk
export const DIFF_EDITS_MAX = 1_000;
export const DIFF_STEPS_MAX = 8_000_000;
export const DIFF_LINES_MAX = 500_000;
/** The same under `MERGE_RULES` before `long`. */
export const OLDER_DIFF_LINES_MAX = 200_000;
/** Code units examined on each side of a position to detect whether it splits a grapheme. */
export const GRAPHEME_LOOKAROUND_MAX = 1_024;

// Merging structured data: larger or deeper files are merged as text
export const DATA_CHARS_MAX = 4 * MIB;
/** YAML and TOML take many times as long to read as JSON. */
export const DATA_YAML_CHARS_MAX = 512 * KIB;
/** Length of one string or number in a TOML file. */
export const DATA_TOML_TOKEN_CHARS_MAX = 32 * KIB;
export const DATA_DEPTH_MAX = 256;
/** Values in one file. Merging three versions of a million values needs a gigabyte of memory. */
export const DATA_VALUES_MAX = 250_000;
export const DATA_YAML_VALUES_MAX = 50_000;
/**
 * Comparisons of keys and values to match the elements of lists. Beyond this, a list merges as one
 * unit.
 */
export const DATA_COMPARISONS_MAX = 4_000_000;

// Batches of commands, and standard input. A batch without pauses blocks files and other writers
// for at most BATCH_HELD_MS
export const BATCH_LINE_BYTES_MAX = 1 * MIB;
export const BATCH_GROUP_LINES_MAX = 2_048;
export const BATCH_LOCK_HELD_MS_MAX = 500;
export const STDIN_BYTES_MAX = 8 * MIB;
/** A list of tasks from another program. It is read whole. */
export const TASK_EXPORT_BYTES_MAX = 128 * MIB;

// The record of the working directory
/** Each command applies the journal, which takes about half a millisecond for each KiB. */
export const TREE_JOURNAL_BYTES_MAX = 8 * KIB;
export const TREE_RECORD_BYTES_MAX = 512 * MIB;
export const REPLACED_VERSIONS_MAX = 8;

// Threads that check files ahead of a scan (src/node/workDir/lookAhead.ts)
/** With fewer files, starting a thread costs more than it saves. */
export const PARALLEL_STAT_FILES_MIN = 30_000;
export const PARALLEL_STAT_THREADS_MAX = 3;

// Ignore files
export const IGNORE_PATTERNS_MAX = 10_000;
export const IGNORE_PATTERN_CHARS_MAX = 1_000;
/** Number of `**` between slashes in one pattern. Matching time is a polynomial of this degree. */
export const IGNORE_GLOBSTARS_MAX = 2;

// Abbreviated ids: number of candidates examined before an id counts as ambiguous
export const ID_PREFIX_MATCHES_MAX = 256;

// Settings of a repository
export const SETTING_CHARS_MAX = 1_024;

// Channels over a byte stream (src/node/net/framing.ts), and connecting them
/** Bytes in flight in one direction. Greater than a session's own credit. */
export const CHANNEL_CREDIT_BYTES = 2 * MIB;
export const CHANNEL_CREDIT_STEP_BYTES = CHANNEL_CREDIT_BYTES / 8;
/**
 * Larger credit for big transfers. A peer that supports it gets it after sending
 * `CHANNEL_CREDIT_STEP_BYTES`.
 */
export const CHANNEL_WIDE_CREDIT_BYTES = 8 * MIB;
/** Time limit for both sides of our own SSH connections to prove their identity. */
export const SSH_HANDSHAKE_TIMEOUT_MS = 10_000;
/** After closing a connection, we wait this long for the other side to hang up. */
export const CHANNEL_LINGER_MS = 5_000;
export const CONNECT_MS = 10_000;
/** Time limit for an SSH login, including the time for the user to type a passphrase. */
export const SSH_LOGIN_MS = 120_000;
/** Time limit for SSH_ASKPASS to answer when no user is at a terminal. */
export const ASKPASS_MS = 20_000;
/** When `wn serve` stops, running sessions get this long to finish. */
export const SERVE_DRAIN_MS = 1_500;
/** Size of a sync checkpoint on disk: about 150 bytes for each log. */
export const SYNC_CHECKPOINT_FILE_BYTES_MAX = 8 * MIB;

// Listeners (src/node/net/connectionTable.ts). An anchor's configuration can change these.
export const CONNECTIONS_DEFAULT = 4_096;
/** Callers that haven't shown a right yet. A whole office is among them when it calls at once. */
export const STRANGERS_DEFAULT = 2_048;
export const STRANGERS_PER_ADDRESS_DEFAULT = 1_024;

// The relay (docs/design/relay.md): limits for callers before and after they authenticate
/** Time limit for a connection to prove a key or show a token. */
export const RELAY_AUTH_TIMEOUT_MS = 10_000;
/**
 * Time limit for a relay to identify itself, first on a plain connection and then over WebSocket.
 */
export const RELAY_GREETING_MS = 5_000;
/** Connections of one address (an IPv6 /64) that aren't authenticated, listening or piped yet. */
export const RELAY_PENDING_PER_ADDRESS_MAX = 512;
export const RELAY_PER_ADDRESS_MAX = 2_048;
export const RELAY_CONNECTIONS_MAX = 4_096;
/** Concurrent pipes of one calling key, and to one listening key. */
export const RELAY_SESSIONS_PER_KEY_MAX = 8;
export const RELAY_SESSIONS_PER_LISTENER_MAX = 512;
/** Lifetime of the one-time token with which a client connects to its end of a pipe. */
export const RELAY_TOKEN_MS = 30_000;
export const RELAY_IDLE_MS = 120_000;
/** Time that a client waits for a relay's answer. Longer than a token lives. */
export const RELAY_ANSWER_MS = RELAY_TOKEN_MS + 5_000;
/** Buffered bytes while a reader is slow: for one direction of a pipe, and for all pipes. */
export const RELAY_PIPE_BUFFER_BYTES = 64 * KIB;
export const RELAY_BUFFERED_BYTES_MAX = 64 * MIB;
/** The longest record from a client that isn't authenticated yet. */
export const RELAY_UNPROVEN_BYTES_MAX = 256;
/** When the relay stops, running sessions get this long to finish. */
export const RELAY_DRAIN_MS = 10_000;

// Daemons with an HTTP status page, and the anchor (src/app/servers)
export const HTTP_HEAD_BYTES_MAX = 8 * KIB;
export const HTTP_REQUEST_MS = 5_000;

// The board (src/board)
/** Each workspace has a port of its own in this range. */
export const [BOARD_PORT_MIN, BOARD_PORTS] = [20_000, 10_000];
export const BOARD_BODY_BYTES_MAX = 4 * MIB;
/** The time for a request's body. For a file, the longest pause between its pieces. */
export const BOARD_BODY_MS = 30_000;
/** How long the URL that `wn board` prints can be used to sign in a browser. */
export const BOARD_SIGN_IN_LINK_MS = 10 * 60_000;
/** An anchor's default limits for each device: the rate, and the burst allowed after a silence. */
export const ANCHOR_BYTES_PER_SECOND = 128 * MIB;
export const ANCHOR_BYTES_BURST = 256 * MIB;
export const ANCHOR_SIGNATURES_PER_SECOND = 2_000;
export const ANCHOR_SIGNATURES_BURST = 20_000;
/** By default, one device's signatures take at most this share of a core. */
export const ANCHOR_SIGNATURES_CPU_SHARE = 0.2;
/**
 * Every member evaluates, certifies and keeps a strong request. So it counts as this many
 * signatures, plus one for each further ANCHOR_ASKED_BYTES_PER_SIGNATURE.
 */
export const ANCHOR_SIGNATURES_PER_REQUEST = 4;
export const ANCHOR_REQUEST_BYTES_PER_SIGNATURE = 1 * KIB;
export const ANCHOR_CONFIG_BYTES_MAX = 64 * KIB;
export const ANCHOR_DEVICES_MAX = 1_024;

// Following sessions (src/sync/session/live.ts) and the commands that maintain them
/** Interval at which a process that keeps running asks the consensus group for new decisions. */
export const GROUP_POLL_INTERVAL_MS = 1_000;
/** A holder renews its claim this often, so that one failed renewal doesn't end it. */
export const RENEWALS_PER_LEASE = 3;

/** Time that `wn list ready` waits for the consensus group and for remotes. */
export const LIST_READY_TIMEOUT_MS = 3_000;

// Parallel remotes and retries (src/app/remotes)
export const REMOTES_AT_ONCE_MAX = 8;

// Mailboxes at a relay
export const MAILBOX_ITEM_BYTES_MAX = 256 * KIB;
/** The smallest size that items are padded to. Each further size is twice the previous one. */
export const MAILBOX_ITEM_BYTES_MIN = 4 * KIB;
export const MAILBOX_BYTES_MAX = 16 * MIB;
export const MAILBOX_ITEMS_MAX = 1_024;
export const MAILBOX_KEPT_MS = 14 * 24 * 3_600_000;
/** Limits for all mailboxes of a relay together, and for one address in a day. */
export const MAILBOXES_BYTES_MAX = 1_024 * MIB;
export const MAILBOX_BYTES_PER_ADDRESS_PER_DAY = 64 * MIB;
export const MAILBOX_CONNECTIONS_MAX = 128;
/** Time limit between two requests, and for receiving one. */
export const MAILBOX_REQUEST_MS = 30_000;

// Schedules (src/app/schedule)
/** A scheduled run reports a problem if the previous run is still working after this time. */
export const SCHEDULE_RUN_OVERDUE_MS = 3_600_000;
export const SCHEDULE_EVERY_MS_MIN = 60_000;
export const SCHEDULE_EVERY_MS_MAX = 7 * 24 * 3_600_000;
/** Vixie's cron, and so Debian's, takes no command beyond 1,000 bytes (MAX_COMMAND). */
export const CRON_LINE_BYTES_MAX = 990;

// The relay over WebSocket and HTTP proxies (docs/design/relay.md)
/** Messages to a relay are short. One from a relay may hold a mailbox item. */
export const RELAY_MESSAGE_BYTES_MAX = RELAY_PIPE_BUFFER_BYTES;
export const RELAY_ANSWER_MESSAGE_BYTES_MAX = MAILBOX_ITEM_BYTES_MAX + KIB;

// Discovery in the local network (src/sync/lan)
/** Announcements of this workspace that one search uses. The rest are reported as a number. */
export const LAN_PEERS_MAX = 32;
/** Beyond `LAN_PEERS_MAX`, a search counts at most this many more distinct peers. */
export const LAN_EXTRA_PEERS_COUNTED_MAX = 1_024;
/**
 * A search ends after `LAN_SEARCH_MS_MAX`, or `LAN_QUIET_MS` after the last new peer. The second is over
 * 1 s, the time after which a query is repeated.
 */
export const LAN_SEARCH_MS_MAX = 5_000;
export const LAN_QUIET_MS = 1_300;
/** Announcements of any workspace that one search examines. */
export const LAN_ANNOUNCEMENTS_PER_SEARCH_MAX = 10_000;
/** Records in one packet that are read. */
export const MDNS_RECORDS_MAX = 256;

// The strong log in an exchange (src/sync/session/strong.ts)
/** Size limit of the ledger records (entries and certificates) accepted from a peer at once. */
export const STRONG_RECEIVED_BYTES_MAX = 64 * MIB;
/** The branches of a forked strong log that a side sends in one session, and the size of each. */
export const STRONG_BRANCHES_MAX = 4;
export const STRONG_BRANCH_BYTES_MAX = 12 * MIB;
/** Two sides compare so many bytes of an entry's hash. */
export const TRAIL_HASH_BYTES = 8;

// Storages that know nothing of `wn` (FileStorage)
/** Largest file that is read from a storage. The files that this program writes are smaller. */
export const STORED_FILE_BYTES_MAX = 32 * MIB;
/** Tries of a write whose folder or name other devices delete meanwhile. Several may tidy up at once. */
export const STORAGE_RACE_TRIES_MAX = 5;
/** Limit for a segment after decompression. */
export const STORED_SEGMENT_PLAIN_BYTES_MAX = 96 * MIB;
/**
 * A segment below this size is small. A device merges its own small segments once it has more than
 * `STORED_SMALL_SEGMENTS_MAX`.
 */
export const STORED_SMALL_SEGMENT_BYTES = 1 * MIB;
export const STORED_SMALL_SEGMENTS_MAX = 8;
/** A large upload waits this long for files that are missing from a folder, which may only be late. */
export const STORED_FILE_REUPLOAD_AFTER_MS = 3_600_000;
/** How often one exchange lists a storage whose files other devices are merging meanwhile. */
export const STORAGE_LISTINGS_MAX = 4;
/** Missing chunks that one segment lists. */
export const STORED_ABSENT_CHUNKS_MAX = 4_096;

// Git repositories as storages
/** Bytes of a Git server's response that are buffered in memory. */
export const SPOOL_MEMORY_BYTES_MAX = 16 * MIB;
