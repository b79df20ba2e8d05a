/** Stands in for a new mount of a disk whose driver numbers the inodes again each time. */
import { openCopy } from '../../bench/longHistory.js';
import type { Machine } from './machine.js';

/**
 * Records for each file and folder the inode number of the one that comes `shift` places later.
 */
export async function renumberInodes({ folder, home }: Machine, shift = 1): Promise<void> {
  const repository = await openCopy({ root: folder, home });
  await repository.own.transact((state) => {
    const stamped = [...state.entries.values()].flatMap(({ stamp, ...entry }) =>
      stamp === null ? [] : { ...entry, stamp },
    );
    const put = stamped.map((entry, at) => {
      const { ino } = stamped[(at + shift) % stamped.length]!.stamp;
      return { ...entry, stamp: { ...entry.stamp, ino } };
    });
    return state.store(repository.replica, put);
  });
  await repository.close();
}
