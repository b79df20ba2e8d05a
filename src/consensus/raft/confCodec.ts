/**
 * Encoding of configuration changes in log entries: CBOR `[transition, [[type, id]…], context]`.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { bytes, list, record, uint, enumByIndex, type Codec } from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { RAFT_CONF_CHANGES_MAX } from '../limits.js';
import { NO_BYTES } from './messages.js';
import type { ConfChange } from './types.js';

const CHANGE: Codec<ConfChange> = record('a change', {
  transition: enumByIndex('transition', ['auto', 'implicit', 'explicit']),
  changes: list(
    'changes of a configuration',
    record('a change of one member', {
      type: enumByIndex('kind of change', ['voter', 'learner', 'remove', 'update']),
      id: uint('a member'),
    }),
    RAFT_CONF_CHANGES_MAX,
  ),
  context: bytes('context of a change'),
});

/** Leaves a joint configuration. The encoding is empty, so no size limit can refuse it. */
export const LEAVE_JOINT: ConfChange = { transition: 'auto', changes: [], context: NO_BYTES };

/** Throws `WnError('invalid')` for more than `RAFT_CONF_CHANGES_MAX` changes. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  const { length } = change.changes;
  if (length > RAFT_CONF_CHANGES_MAX) {
    throw new WnError('invalid', `${length} changes at once, over ${RAFT_CONF_CHANGES_MAX}`);
  }
  const leaves = change.transition === 'auto' && length + change.context.byteLength === 0;
  return leaves ? NO_BYTES : encodeCanonical(CHANGE.encode(change));
}

/** Throws `WnError('invalid')` if `encodeConfChange` can't have produced the data. */
export function decodeConfChange(data: Uint8Array): ConfChange {
  return data.byteLength === 0 ? LEAVE_JOINT : CHANGE.decode(decodeCanonical(data));
}
