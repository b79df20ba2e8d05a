/** Says why a successful job's outputs are only in its record, and where a user can write them. */
import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { Replica } from '../../repo/replica.js';
import { readJobField, type LoadedJob } from './load.js';

/** After a success whose outputs are only in its record: the attempt, and the reason. */
export const UNCOMMITTED_FIELD = 'uncommitted';

/** Why the outputs of a successful job are only in its record. Null if its worker has committed them. */
export function whyUncommitted(replica: Replica, { node, job }: LoadedJob): string | null {
  const value = job.state === 'succeeded' ? readJobField(replica, node, UNCOMMITTED_FIELD) : null;
  const [, attempt, why] = /^(\d+) (.+)$/s.exec(typeof value === 'string' ? value : '') ?? [];
  return Number(attempt) === job.attempt ? why! : null;
}

/** For a hint: a folder beside the workspace that doesn't exist, as a path from the current folder. */
export function newFolderFor({ cwd }: Context, { location }: Repository, name: string): string {
  const first = join(dirname(location.root), name);
  let folder = first;
  for (let number = 2; fs.existsSync(folder); number++) folder = `${first}-${number}`;
  return relative(cwd, folder);
}
