/** Lets one process create files for several workspaces that have different umasks. */

/**
 * Runs `create` under `umask`, or under the process's own if that is undefined. Only synchronous
 * calls get the umask. A later `chmod` wouldn't do, since it overrides a folder's default access list.
 */
export function withUmask<Result>(umask: number | undefined, create: () => Result): Result {
  if (umask === undefined) return create();
  const before = process.umask(umask);
  try {
    return create();
  } finally {
    process.umask(before);
  }
}
