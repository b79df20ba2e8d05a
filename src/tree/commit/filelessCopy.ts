/** The working copy of an anchor: it commits changes, and has no files on disk. */
import { WnError } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { committedSchema } from '../fields/committedSchema.js';
import type { Schema } from '../fields/schema.js';
import { NOTHING_MATERIALISED, type MaterialiseResult } from '../write/materialise.js';
import { WorkCopy } from './workCopy.js';

export class FilelessCopy extends WorkCopy {
  constructor(...[replica, dir, ...rest]: ConstructorParameters<typeof WorkCopy>) {
    super(replica, replica.ports.isBare === true ? refusingNewFiles(dir) : dir, ...rest);
  }

  override schema(): Schema {
    return committedSchema(this.replica);
  }

  protected override materialise(): Promise<MaterialiseResult> {
    return Promise.resolve(NOTHING_MATERIALISED);
  }
}

/** Nothing would update such a file, or erase it in a purge. Removing files stays possible. */
function refusingNewFiles(dir: WorkDir): WorkDir {
  const refuse = (): never => {
    throw new WnError('denied', 'this is an anchor’s copy, which has no working files', {
      safe: 'nothing was written',
      hint: say`run the command on a device, or get files with: ${wn('restore', [asTyped('PATH')], { to: 'DIR' })}`,
    });
  };
  const refusing: Partial<WorkDir> = {
    ...{ write: refuse, symlink: refuse, makeFolder: refuse, rename: refuse },
    writeAll: async (files) => (files.length > 0 ? refuse() : dir.writeAll(files)),
  };
  return new Proxy(dir, {
    get: (_dir, key: keyof WorkDir) => {
      const member = refusing[key] ?? dir[key];
      return typeof member === 'function' ? member.bind(dir) : member;
    },
  });
}
