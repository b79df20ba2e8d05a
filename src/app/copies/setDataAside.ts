/** Lets a copy begin again, with a join or as a new workspace, and keeps its former data beside the files. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { withFileErrors } from '../../node/disk/faults.js';
import { readConfig, readConfigIfValid, writeConfig, type Config } from '../../repo/config/api.js';
import { withWriterLock } from '../../repo/lock.js';
import { withoutUntrustedCommands } from '../../repo/trustedCommands.js';
import { isUpRunning } from '../remotes/connect/upLinks.js';
import { PRIVATE_RECORD_PATH } from '../../tree/private/record.js';
import type { Context } from '../workspace/context.js';
import { repositoryLocationAt, type RepositoryLocation } from '../workspace/location.js';
import { FORMER_FOLDER } from '../workspace/purgeLeftovers.js';
import { createDiskPorts } from '../workspace/repository.js';

/** Puts the data back if `beginAgain` fails without leaving a new copy. Throws `busy` or `exists`. */
export async function withDataSetAside<Made extends { readonly note?: UserText }>(
  context: Context,
  copy: RepositoryLocation,
  beginAgain: (settings: Config['settings']) => Promise<Made>,
): Promise<Made> {
  const ports = createDiskPorts(context, copy);
  const former = join(copy.root, FORMER_FOLDER);
  const aside = join(former, 'data');
  if (await isUpRunning(ports.storage)) {
    throw new WnError('busy', `${commandName('up')} syncs ${copy.root}`, {
      safe: 'nothing was changed',
      hint: say`first run there: ${elsewhere(wn('down'))}`,
    });
  }
  if (existsSync(aside)) {
    throw new WnError('exists', `${former} has the data of an earlier copy`, {
      safe: 'nothing was changed',
      hint: 'delete that folder if you no longer need it',
    });
  }
  const config = withoutUntrustedCommands(await readConfig(ports.storage), ports);
  const keptBack = await withWriterLock(ports, context.lockTimeoutMs, () =>
    ports.storage.read(PRIVATE_RECORD_PATH),
  );
  withFileErrors(former, () => {
    mkdirSync(former, { recursive: true });
    writeFileSync(join(former, '.gitignore'), '*\n');
    renameSync(copy.data, aside);
  });
  try {
    const result = await beginAgain(config.settings);
    const note = `the former history is in ${former}; delete that folder once you miss nothing`;
    return { ...result, note: joinTexts([result.note ?? [], note].flat(), '; ') };
  } finally {
    const made = repositoryLocationAt(copy.root);
    if (made === null || !existsSync(made.data)) {
      renameSync(aside, copy.data);
      rmSync(former, { recursive: true });
    } else {
      // Otherwise the next commit could send files that the former copy kept on this device.
      const { storage } = createDiskPorts(context, made);
      if (keptBack !== null) await storage.replace(PRIVATE_RECORD_PATH, keptBack);
      const fresh = config.takesLargeFiles ? null : readConfigIfValid(storage);
      if (fresh !== null) await writeConfig(storage, { ...fresh, takesLargeFiles: undefined });
    }
  }
}
