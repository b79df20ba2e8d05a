/** Which changes the user has asked a commit to take. */
import { isBelowAnyFolder } from '../paths/names.js';
import type { NewFileConsent } from './accidents.js';

export interface ChangeSelection extends NewFileConsent {
  /** Only these paths and what is below them; everything if left out. */
  readonly under?: readonly string[];
  /** True if the user gave `under`, and so means the changes of the tracked files there. */
  readonly named?: boolean;
}

/**
 * The root doesn't count as named. Another folder names the files in it only if `isIgnored` accepts
 * it: who commits `config` doesn't mean the `config/local.ini` that each device keeps for itself.
 */
export function namedPathTest(
  { under, named }: ChangeSelection,
  isIgnored: (folder: string) => boolean = () => true,
): (path: string) => boolean {
  const paths = new Set(named === true ? under : []);
  const folders = new Set([...paths].filter((path) => path !== '' && isIgnored(path)));
  return (path) => paths.has(path) || isBelowAnyFolder(path, folders);
}
