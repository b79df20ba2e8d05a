/** Devices that have changed one text at the same time. */
import { NEWEST_MERGE_RULES } from '../../../src/core/model/op.js';
import { Device } from './storedDocument.js';

/** Each text is saved on the first one, by a device of its own. The first device then gets them all. */
export function meeting(
  path: string,
  texts: readonly string[],
  rules: readonly number[] = [],
): Device[] {
  const devices = texts
    .slice(1)
    .map((_, at) => new Device('abc'[at]!, 2, rules[at] ?? NEWEST_MERGE_RULES, path));
  const first = devices[0]!;
  first.save(texts[0]!, 0);
  for (const [at, device] of devices.entries()) {
    device.take(first.ops.slice(0, 1));
    device.save(texts[at + 1]!, at + 1);
  }
  for (const { ops } of devices) first.take(ops);
  return devices;
}

/** The text, and each clash as `state author: shown > other`. */
export function stateOf(device: Device): readonly string[] {
  device.reopen();
  const text = device.document.text();
  const clashes = device.document
    .clashes()
    .map(
      ({ range, lost, lostBy, waiting = 'conflict' }) =>
        `${waiting} ${lostBy.log}: ${text.slice(...range).trim()} > ${lost.trim()}`,
    );
  return [text, ...clashes.sort()];
}
