/** The command that hints name for a path that a guard has left out. */
import { pathAsShellArgument } from '../../core/text/shellQuote.js';

/** Without the paths, `--force` would also let in what other guards hold, such as `.env`. */
export function forceCommand(...paths: readonly string[]): string {
  return `wn commit ${paths.map(pathAsShellArgument).join(' ')} --force`;
}
