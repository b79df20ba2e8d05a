/** Where the files of jobs are. */

/** The top-level folder for jobs. */
export const JOBS_FOLDER = 'jobs';
/** Matches the endings of the files beside a job: its output, its module and the module's input. */
export const FILE_BESIDE_JOB = /\.(?:\d+\.txt|wasm|in)$/;
export const JOB_SPEC_FIELD = 'run';
export const CLEARING_MESSAGE = 'Clear ended jobs away';
