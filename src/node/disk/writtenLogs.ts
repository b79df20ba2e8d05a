/**
 * Remembers in the device's home how far it has written each log of a repository. A backup that is
 * restored over the repository doesn't change the home, so the device notices it.
 */
import { constants, mkdirSync, readFileSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { parseJson } from '../../core/encoding/json.js';
import { tryOr } from '../../core/errors.js';
import type { LogHighWaterMarks } from '../../repo/log/api.js';
import { withOpenFile } from './readFile.js';

/**
 * Writes over the old text, without emptying the file first: ext4 would then write it to disk at once,
 * which takes as long as the commit itself.
 */
function overwrite(file: string, text: string): void {
  withOpenFile(file, constants.O_WRONLY | constants.O_CREAT, (fd) => writeSync(fd, text, 0));
}

/** Opens the record of each log's last written seq. `file` returns its path when first needed. */
export function openLastWrittenSeqs(file: () => string): LogHighWaterMarks {
  // The file isn't there at first, or without a home. A crash may have torn it.
  const read = (): string => tryOr('', () => readFileSync(file(), 'utf8'));
  const parse = (text: string): Readonly<Record<string, unknown>> => ({
    ...(parseJson(text) as object),
  });
  return {
    last: (log) => {
      const last = parse(read())[log];
      return typeof last === 'number' ? last : -1;
    },
    note: (log, last) => {
      const before = read();
      const text = JSON.stringify({ ...parse(before), [log]: last });
      try {
        if (before === '') mkdirSync(dirname(file()), { recursive: true, mode: 0o700 });
        // Pads with spaces, since the file isn't truncated and the old text may be longer.
        overwrite(file(), `${text.padEnd(before.length - 1)}\n`);
      } catch {
        // A home that can't be written only loses this protection.
      }
    },
  };
}
