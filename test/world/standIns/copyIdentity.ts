/**
 * The marks that tell a folder from its copy. Real ones follow from inode numbers, and end up in the
 * names of a storage's files. Here they are numbered in the order of their first use.
 */
import * as real from '../../../src/node/disk/copyIdentity.js';
import { currentProcess } from '../process.js';

export * from '../../../src/node/disk/copyIdentity.js';

export function placeMark(root: string): string {
  const { marks, clones } = currentProcess().kernel;
  const mark = real.placeMark(clones.get(root) ?? root);
  if (!marks.includes(mark)) marks.push(mark);
  return `${marks.indexOf(mark)}`.padStart(mark.length, '0');
}

export function bootId(): string {
  const { kernel, machine } = currentProcess();
  return `boot ${kernel.reboots.get(machine) ?? 0}`;
}
