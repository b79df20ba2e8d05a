/** Where the files of jobs are. */

/** The top-level folder for jobs. */
export const JOBS_FOLDER = 'jobs';
/** Matches the endings of the files beside a job: what an attempt has printed and left, a module and its input. */
export const FILE_BESIDE_JOB = /\.(?:\d+\.(?:txt|left|out)|wasm|in)$/;
export const JOB_SPEC_FIELD = 'run';
/** The keys of that field which have the command of a trigger, and of one of its runs. */
export const [TRIGGER_KEY, RUN_KEY] = ['trigger', 'execOn'];
export const CLEARING_MESSAGE = 'Clear ended jobs away';
