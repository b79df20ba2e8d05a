/**
 * Any command may read the files of other jobs, so its worker first fetches the jobs that it has
 * skipped. That costs as much as following the log, so a job or a worker can opt out.
 */
export type JobVariables = Readonly<Record<string, unknown>>;

/** The first of `sources` that sets WN_JOB_FILES decides. */
export function needsOtherJobFiles(sources: readonly JobVariables[]): boolean {
  return sources.map((env) => env['WN_JOB_FILES']).find((value) => value !== undefined) !== 'own';
}
