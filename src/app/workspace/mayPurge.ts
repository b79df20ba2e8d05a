/** Whether this device has the rights that the order of a purge needs. */
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';
import { isWithinScope } from '../../caps/attenuate.js';
import type { Replica } from '../../repo/replica.js';

const NEEDED_RIGHTS = RIGHT_BITS.purge | RIGHT_BITS.strong | RIGHT_BITS.write | RIGHT_BITS.delete;

export function mayPurge({ author, root }: Replica): boolean {
  return author.held.some(
    ({ cap: { act, scope, fields } }) =>
      hasRights(act, NEEDED_RIGHTS) && isWithinScope([root], scope) && fields === null,
  );
}
