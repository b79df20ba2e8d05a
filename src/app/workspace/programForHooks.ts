/** Lets `wn` in a hook start this program with this Node.js, whatever else the hook's `PATH` has. */
import { hash } from 'node:crypto';
import { chmodSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { shellQuoteLiteral } from '../../core/text/shellQuote.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import { readText } from '../../node/disk/readFile.js';
import { deviceHomeFolder } from '../../node/home.js';
import { SYSTEM } from '../../node/system/current.js';
import type { Context } from './context.js';

/** The `PATH` for a hook. It stays as it is if the script can't be written, as on a full disk. */
export function pathWithProgram({ env, program }: Context): string | undefined {
  if (program === undefined || !SYSTEM.programs.hasProcessGroups) return env['PATH'];
  const script = `#!/bin/sh\nexec ${program.map(shellQuoteLiteral).join(' ')} "$@"\n`;
  const folder = join(deviceHomeFolder(env), 'programs', hash('sha256', script).slice(0, 16));
  const [file, draft] = [join(folder, 'wn'), join(folder, `wn-${process.pid}`)];
  const isWritten = ignoringSystemErrors(() => {
    if (readText(file) === script) return true;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(draft, script);
    chmodSync(draft, 0o700);
    renameSync(draft, file);
    return true;
  });
  if (isWritten !== true || folder.includes(delimiter)) return env['PATH'];
  return [folder, env['PATH'] ?? '/usr/bin:/bin'].join(delimiter);
}
