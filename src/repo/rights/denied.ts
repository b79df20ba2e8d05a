/** Errors for missing rights. */
import type { Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';

/** Throws `denied` if this copy was made with another key. */
export function checkSignerOwnsCopy(
  copy: DeviceId,
  signer: Signer | null,
): asserts signer is Signer {
  if (signer?.publicKey === copy) return;
  throw new WnError('denied', "this folder is another device's copy of the workspace", {
    hint: 'nothing was written; ask a member for a ticket (wn invite), and make a copy for this device with it: wn join TICKET NEW-FOLDER; after a new installation, name this folder instead',
  });
}

export function denied(why: string): WnError {
  return new WnError('denied', why, {
    hint: 'nothing was written; ask a member for a ticket (wn invite --act …) and use it here (wn join TICKET), or send that member the line that wn request prints',
  });
}
