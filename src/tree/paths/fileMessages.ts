/**
 * The commit messages in which `wn` itself names a file. They are all here, because a purge of the
 * file must recognise and erase them. Histories keep a form after `wn` has stopped writing it.
 */

const WAYS_TO_RESOLVE = [
  'mine',
  'theirs',
  'kept',
  'lost',
  'both',
  'join',
  'value',
  'author',
  'merge tool',
] as const;

export const FILE_MESSAGES = {
  note: (path: string): string => `note on ${path}`,
  work: (path: string): string => `work on ${path}`,
  keptSave: (path: string): string => `keep the save of ${path}`,
  resolve: (path: string, how: (typeof WAYS_TO_RESOLVE)[number]): string =>
    `resolve ${path}: ${how}`,
  underClaim: (path: string, program: string): string => `${program} under the claim on ${path}`,
  jobOutputs: (name: string): string => `job ${name}`,
};

const FORMS: readonly RegExp[] = [
  /^(?:note on|work on|keep the save of) (.+)$/s,
  /^resolve (.+): [a-z ]+$/s,
  / under the claim on (.+)$/s,
];

/** What stands in the place of the path, if the message has one of the forms. A user may have typed it. */
export function pathsInFileMessage(message: string): readonly string[] {
  const job = jobNamedIn(message);
  const paths = FORMS.flatMap((form) => form.exec(message)?.[1] ?? []);
  return job === null ? paths : [...paths, `jobs/${job}.md`];
}

/** The path in a message that `FILE_MESSAGES.resolve` can have written. Null for any other message. */
export function resolvedPathIn(message: string): string | null {
  const [, path = null, how] = /^resolve (.*): ([a-z ]+)$/s.exec(message) ?? [];
  return WAYS_TO_RESOLVE.some((way) => way === how) ? path : null;
}

/** The name in a message that `FILE_MESSAGES.jobOutputs` can have written. */
function jobNamedIn(message: string): string | null {
  return /^job (.+)$/.exec(message)?.[1] ?? null;
}
