/** Limits for jobs and workers. `core/limits.ts` has all others. */
const KIB = 1024;

/** A job that has lost this many workers is quarantined, because it may be what kills them. */
export const JOB_LOST_WORKERS_MAX = 3;
/** The first and longest delay between failed attempts, and the factor between delays. */
export const JOB_RETRY_BACK_OFF = { firstMs: 1_000, maxMs: 3_600_000, factor: 4 };
/** Characters of an attempt's output that are kept from its beginning and from its end. */
export const JOB_OUTPUT_HEAD_MAX = 128 * KIB;
export const JOB_OUTPUT_TAIL_MAX = 128 * KIB;
/** The changed files that a failed attempt keeps of its outputs. */
export const JOB_FAILED_OUTPUT_BYTES_MAX = 64 * 1024 * KIB;
export const JOB_FAILED_OUTPUT_FILES_MAX = 10_000;
/** The changed files and links that a successful job keeps in its record. Beyond these, the job fails. */
export const JOB_RECORDED_BYTES_MAX = 1024 * 1024 * KIB;
export const JOB_RECORDED_FILES_MAX = 100_000;
/** The umask of a command with `--at`, and of the output files that a worker writes. */
export const JOB_UMASK = 0o022;
/** The length of a worker's lease on a job. Each renewal stays in the strong log for ever. */
export const JOB_LEASE_MS = 30_000;
/** The latest time that a date field can hold. A job that is due later waits for ever. */
export const JOB_DUE_MS_MAX = 253_402_300_799_999;
/** Longest time that a stopping worker waits for running jobs. */
export const JOB_DRAIN_MS_MAX = 14 * 86_400_000;
/** A trigger waits for this long after a commit without a message, so that a burst gives one run. */
export const TRIGGER_QUIET_MS = { autosave: 60_000, other: 5_000 };
/** The longest time for which a trigger waits for the end of a burst. */
export const TRIGGER_WAIT_MS_MAX = 600_000;
/** The newest runs of a trigger that stay in `jobs/`, unless `jobs.keep` has a time for them. */
export const TRIGGER_RUNS_KEPT = 100;

// Scripts

/** The largest compressed size of a script with its imports, which is stored in the job's file. */
export const JOB_PACKED_PROGRAM_BYTES_MAX = 60 * KIB;
/** The largest WebAssembly module. The engine loads all of it into memory. */
export const JOB_MODULE_BYTES_MAX = 32 * 1024 * KIB;
/**
 * The largest uncompressed size of a script's files, so that unpacking can't exhaust the memory.
 */
export const JOB_SOURCE_BYTES_MAX = 4 * 1024 * KIB;
export const JOB_SOURCE_FILES_MAX = 256;
/**
 * Characters in one chunk of a step history. A strong value holds 64 KiB, and a character takes up
 * to 3 bytes.
 */
export const STEP_HISTORY_CHUNK_CHARS_MAX = 16 * KIB;
/** Characters of a step's arguments and result together. The strong log keeps them for ever. */
export const JOB_STEP_CHARS_MAX = 1024 * KIB;
/** Characters of a script's result. */
export const JOB_RESULT_CHARS_MAX = 16 * KIB;
/** Characters of a question or of a failure's reason that the job's file shows. */
export const JOB_MESSAGE_CHARS_MAX = 8 * KIB;
/** A waiting script's file has the names and ids of this many jobs, and only numbers for others. */
export const JOB_NAMED_WAITS_MAX = 100;
/** Characters of all queries that a script waits for at once. One request must hold them. */
export const JOB_QUERIES_CHARS_MAX = 32 * KIB;
export const JOB_STEPS_MAX = 100_000;
/** Characters of a command's output that its step returns. */
export const JOB_STEP_OUTPUT_CHARS_MAX = 16 * KIB;
/** Largest response to a script's HTTP request. */
export const JOB_HTTP_RESPONSE_BYTES_MAX = 256 * KIB;
export const JOB_REDIRECTS_MAX = 10;
