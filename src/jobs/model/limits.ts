/** Limits for jobs and workers. `core/limits.ts` has all others. */
const KIB = 1024;

/** A job that has lost this many workers is quarantined, because it may be what kills them. */
export const JOB_LOST_MAX = 3;
/** The first and longest delay between failed attempts, and the factor between delays. */
export const JOB_RETRY = { firstMs: 1_000, maxMs: 3_600_000, factor: 4 };
/** Characters of an attempt's output that are kept from its beginning and from its end. */
export const JOB_OUTPUT_HEAD_MAX = 128 * KIB;
export const JOB_OUTPUT_TAIL_MAX = 128 * KIB;
/** Time after which a worker must renew its lease. The strong log keeps each renewal for ever. */
export const JOB_LEASE_MS = 30_000;
/** Longest time that a stopping worker waits for running jobs. */
export const JOB_DRAIN_MS_MAX = 14 * 86_400_000;

// Scripts

/** A job's program with its imports and input, compressed. It travels with the job itself. */
export const JOB_PROGRAM_BYTES_MAX = 60 * KIB;
/** A compiled module. It is loaded whole, into the engine's memory. */
export const JOB_MODULE_BYTES_MAX = 32 * 1024 * KIB;
/** A script's files before compression, so that a small file can't fill the memory. */
export const JOB_SOURCE_BYTES_MAX = 4 * 1024 * KIB;
export const JOB_SOURCES_MAX = 256;
/** Characters in one part of a record. A strong value holds 64 KiB, and a character up to 3 bytes. */
export const JOB_LINK_CHARS_MAX = 16 * KIB;
/** Characters of a step's arguments and result together. The strong log keeps them for ever. */
export const JOB_STEP_CHARS_MAX = 1024 * KIB;
/** Characters of a script's result. */
export const JOB_RESULT_CHARS_MAX = 16 * KIB;
export const JOB_STEPS_MAX = 100_000;
/** Characters of a command's output that its step returns. */
export const JOB_STEP_OUTPUT_CHARS_MAX = 16 * KIB;
/** Largest response to a script's HTTP request. */
export const JOB_RESPONSE_BYTES_MAX = 256 * KIB;
export const JOB_REDIRECTS_MAX = 10;
