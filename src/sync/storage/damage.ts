/**
 * Finds out which files of a storage are damaged, and passes that on to other devices. A device reads
 * a file only once, so those that have the data would never notice what a new device can't open.
 * That device leaves a **damage report**: an empty file, whose name follows from the damaged file's.
 */
import type { StoredFile } from '../../core/ports.js';
import { damageReportName, isDamageReport, keyFilesIn, keysFolderName } from './names.js';
import { readAhead } from './readAhead.js';
import { isDamagedFileError } from './reading.js';
import type { StorageSession } from './session.js';

/** `unsure`: the download failed or was cut short, or this device lacks the key. */
export type Verdict = 'intact' | 'damaged' | 'unsure';

/** The file that reports the one with this name. */
export function damageReportOn(name: string): readonly [name: string, bytes: Uint8Array] {
  return [damageReportName(name), new Uint8Array()];
}

/** The files that a damage report in the listing names. */
export function reportedFiles(files: readonly StoredFile[]): readonly StoredFile[] {
  const reports = new Set(files.map(({ name }) => name).filter(isDamageReport));
  return reports.size === 0 ? [] : files.filter(({ name }) => reports.has(damageReportName(name)));
}

/** The verdicts of one exchange. */
export class DamageFinder {
  private readonly verdicts = new Map<string, Verdict>();

  constructor(private readonly session: StorageSession) {}

  verdictOn(name: string): Verdict | undefined {
    return this.verdicts.get(name);
  }

  /** Reads those of `files` that have no verdict yet. */
  async check(files: readonly StoredFile[]): Promise<void> {
    const unchecked = new Set(files.filter(({ name }) => !this.verdicts.has(name)));
    for await (const [{ name }, verdict] of readAhead(unchecked, (file) => this.read(file)))
      this.verdicts.set(name, verdict);
  }

  /** Call this for a file that was replaced or deleted. */
  noteRepaired(name: string): void {
    this.verdicts.set(name, 'intact');
  }

  /** Reports the files that are still damaged. If `mayDelete`, deletes the reports that are settled. */
  async updateReports(files: readonly StoredFile[], mayDelete: boolean): Promise<void> {
    const { session, verdicts } = this;
    const reports = new Set(files.map(({ name }) => name).filter(isDamageReport));
    const added = [...verdicts]
      .flatMap(([name, verdict]) => (verdict === 'damaged' ? [damageReportOn(name)] : []))
      .filter(([report]) => !reports.has(report));
    if (added.length > 0 && session.given.healing?.hostChecksFiles !== true)
      await session.attempt((storage) => storage.put(added));
    if (!mayDelete || reports.size === 0) return;
    const { clearedReports = [] } = session.memory;
    for (const { name } of reportedFiles(files))
      if (verdicts.get(name) !== 'intact') reports.delete(damageReportName(name));
    const settled = files.filter(({ name }) => reports.has(name));
    if (settled.every((report) => clearedReports.includes(versionOf(report)))) return;
    const isDeleted = await session.attempt((storage) => storage.delete([...reports], 'now'));
    await session.keep({ clearedReports: isDeleted ? [] : settled.map(versionOf) });
  }

  /** The reported files that this copy hasn't checked for that report. */
  newlyReported(files: readonly StoredFile[]): readonly StoredFile[] {
    const { clearedReports = [] } = this.session.memory;
    return reportedFiles(files.filter((file) => !clearedReports.includes(versionOf(file))));
  }

  private async read(file: StoredFile): Promise<Verdict> {
    const { session } = this;
    try {
      const bytes = await session.request((storage) => storage.get(file.name));
      if (bytes?.byteLength !== file.size) return 'unsure';
      const [keys] = keyFilesIn([file]);
      if (keys !== undefined) return keysFolderName(bytes) === keys.writer ? 'intact' : 'damaged';
      const opened = session.unseal(bytes, file.name);
      return opened === 'locked' ? 'unsure' : opened === 'damaged' ? opened : 'intact';
    } catch (error) {
      if (!session.isFault(error) || error.code === 'interrupted') throw error;
      return isDamagedFileError(error) ? 'damaged' : 'unsure';
    }
  }
}

function versionOf({ name, tag }: StoredFile): string {
  return `${name} ${tag}`;
}
