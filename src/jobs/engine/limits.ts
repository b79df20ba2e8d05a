/** Limits of the engine of durable jobs. */

const [KIB, MIB] = [1024, 1024 * 1024];

// One script
/** Memory of one script, which also bounds its steps and results. */
export const SCRIPT_MEMORY_BYTES_MAX = 64 * MIB;
/** A script's stack limit: half of the stack that the QuickJS build has. */
export const SCRIPT_STACK_BYTES_MAX = 512 * KIB;
/** The CPU time that a script may use after each outcome of a step before it must wait again. */
export const SCRIPT_COMPUTE_MS_MAX = 3_000;
/** The number of steps that a script may have pending at once. */
export const SCRIPT_PENDING_STEPS_MAX = 10_000;

// One engine process
/**
 * The number of waiting scripts that an engine keeps in memory. It replays the others when needed.
 */
export const ENGINE_SCRIPTS_MAX = 1_000;
export const ENGINE_MEMORY_BYTES_MAX = 512 * MIB;

// Between a worker and its engine
/** While an engine works, it reports this often that it is alive. */
export const ENGINE_HEARTBEAT_MS = 2_000;
/**
 * A worker disconnects from an engine that has a pending request and sends nothing for this long.
 * The limit is generous, because a busy machine is slow.
 */
export const ENGINE_SILENT_MS_MAX = 60_000;
/** Size of one message, which may hold a program, or the records of a long job. */
export const ENGINE_MESSAGE_BYTES_MAX = 256 * MIB;
/** Characters of the prints that come with a program's failure. */
export const LAST_PRINTS_CHARS_MAX = 8 * MIB;

// Compiled modules
/** A module's output becomes a step once it has this many characters. */
export const MODULE_PRINT_CHARS_MIN = 16 * KIB;
/** Memory of one module in pages of 64 KiB. Scripts have a limit of their own. */
export const MODULE_MEMORY_PAGES_MAX = 8_192;
/** Time that a module may compute between two steps. */
export const MODULE_COMPUTE_MS_MAX = 3_600_000;
/** Modules kept in memory while they wait. */
export const MODULES_IN_MEMORY_MAX = 8;
/** The number of characters from the end of a module's standard output that its result includes. */
export const MODULE_OUTPUT_CHARS_KEPT = 8 * KIB;
/**
 * The files that a module gets, and those that it leaves behind. Earlier versions send them in
 * Base64, and they must then fit into one message with the module itself.
 */
export const MODULE_FILES_BYTES_MAX = 128 * MIB;
export const MODULE_FILES_MAX = 10_000;
/** The space for a module's own files while it runs, which includes temporary ones. */
export const MODULE_WRITTEN_BYTES_MAX = 256 * MIB;
