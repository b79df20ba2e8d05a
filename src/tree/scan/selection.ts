/** Which changes the user has asked a commit to take. */
import { isBelowAnyFolder } from '../paths/names.js';
import type { NewFileConsent } from './accidents.js';

export interface ChangeSelection extends NewFileConsent {
  /** Only these paths and what is below them; everything if left out. */
  readonly under?: readonly string[];
  /** True if the user gave `under`, and so means the changes of the tracked files there. */
  readonly named?: boolean;
}

/** The root doesn't count as named: `wn commit .` there says no more than `wn commit`. */
export function namedPathTest({ under, named }: ChangeSelection): (path: string) => boolean {
  const paths = new Set(named === true ? under : []);
  return (path) => paths.has(path) || isBelowAnyFolder(path, paths);
}
