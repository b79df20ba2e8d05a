/** Limits of the engine of durable jobs. */

const [KIB, MIB] = [1024, 1024 * 1024];

// One script
/** Memory of one script, which also bounds its steps and results. */
export const SCRIPT_BYTES_MAX = 64 * MIB;
/** Half of what the QuickJS build has. */
export const SCRIPT_STACK_BYTES_MAX = 512 * KIB;
/** CPU time between two outcomes. */
export const SCRIPT_TURN_MS_MAX = 3_000;
/** Steps without an outcome. */
export const SCRIPT_OPEN_STEPS_MAX = 10_000;
/** The part of a step that is shown when a script diverged. */
export const SCRIPT_STEP_CHARS_SHOWN = 200;
/** Rejections that a script may leave unhandled for a while. Later ones aren't watched. */
export const SCRIPT_REJECTIONS_WATCHED = 1_000;

// One engine process
/** Scripts kept in memory while they wait. Others start again from their records. */
export const ENGINE_SCRIPTS_MAX = 1_000;
export const ENGINE_BYTES_MAX = 512 * MIB;
/** Machines of ended scripts that wait for new ones. Each has 1.4 MB, and takes long to make. */
export const MACHINES_IDLE_MAX = 64;
/** After computing for so long, the process looks at its messages. */
export const ENGINE_YIELD_MS = 200;

// Between a worker and its engine
/** While an engine works, it reports this often that it is alive. */
export const ENGINE_ALIVE_MS = 2_000;
/** An engine that owes an answer and is silent for so long is given up. A busy machine is slow. */
export const ENGINE_SILENT_MS_MAX = 60_000;
/** A script that was under way so often when its engine ended is blamed for it. */
export const ENGINE_ENDS_MAX = 2;
/** All that a message holds: a program, or the records of a long job. */
export const ENGINE_MESSAGE_BYTES_MAX = 256 * MIB;
/** Pauses between attempts to reach an engine grow from the first, until the last has passed. */
export const ENGINE_DIAL_BACK_OFF = { firstMs: 100, maxMs: 30_000 };
export const ENGINE_DIAL_MS_MAX = 60_000;
/** An engine without scripts is ended after so long. */
export const ENGINE_IDLE_MS = 30_000;

// Compiled modules
/** Memory of one module in pages of 64 KiB. Scripts have a limit of their own. */
export const MODULE_PAGES_MAX = 8_192;
/** Computing between two steps. */
export const MODULE_TURN_MS_MAX = 3_600_000;
/** Modules kept in memory while they wait. */
export const MODULES_MAX = 8;
/** Standard output that is part of the result. */
export const MODULE_OUTPUT_CHARS_KEPT = 8 * KIB;
/** Output is printed in pieces of at least this size. */
export const MODULE_PRINT_BYTES = 16 * KIB;

// Snapshots
/** Replaying fewer records takes less time than a snapshot. */
export const SNAPSHOT_RECORDS_MIN = 1_000;
/** All snapshots that a worker keeps. Each has about 150 KiB. */
export const SNAPSHOTS_BYTES_MAX = 32 * MIB;
