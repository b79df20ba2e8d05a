/** Says what this browser keeps and what it hasn't sent, and signs it out. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import { pluralWithCount, showAuthor } from '../data/format.js';
import { installState, type InstallState } from '../data/install.js';
import { copyState, offlineCopy } from '../data/offlineCopy.js';
import { currentWorkspace } from '../data/signedIn.js';
import { chooseOfflineCopy, signOut } from '../data/signOut.js';
import { isDeviceDialogOpen } from '../data/storageWarnings.js';
import { useStore } from '../data/store.js';
import { IconButton } from '../parts/icons.js';
import { showTimeAgo } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { useStorageWarning } from './storageBar.js';
import { UnsentList, useUnsentTexts } from './unsentList.js';

const STAYS_OPEN = 'While the page stays open, it keeps your changes and sends them later.';
const WHY_NO_COPY: Record<Exclude<InstallState, 'installed'>, string> = {
  installing: 'Preparing the board for use without a network…',
  'needs https': `The board can’t open without a network here, because browsers allow that only with HTTPS. ${STAYS_OPEN}`,
  refused: `This browser didn’t install the board for use without a network. It may not trust the certificate, or its storage may be full or blocked. ${STAYS_OPEN}`,
  off: `This browser keeps no copy of the workspace. ${STAYS_OPEN}`,
};

export function DeviceDialog() {
  return useStore(isDeviceDialogOpen) ? <OpenDialog /> : null;
}

function OpenDialog() {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current!.showModal(), []);
  const [isSigningOut, setSigningOut] = useState(false);
  const texts = useUnsentTexts();
  const you = useStore(currentWorkspace)?.you;
  const title = isSigningOut ? 'Sign out?' : 'This browser';
  return (
    <dialog
      ref={dialog}
      class="device"
      aria-label={title}
      onClose={() => isDeviceDialogOpen.set(false)}
    >
      <div class="row unsent-head">
        <h2>{title}</h2>
        <IconButton icon="close" label="Close" onClick={() => dialog.current!.close()} />
      </div>
      {isSigningOut ? (
        <p>
          This deletes everything that the board has stored in this browser
          {texts.length > 0 && ', also the unsent text below. Copy it first'}. To come back, you
          need a new address from <code>wn board</code>.
        </p>
      ) : (
        <StoredData />
      )}
      {texts.length > 0 && <UnsentList texts={texts} mayDecide={!isSigningOut} />}
      {isSigningOut ? (
        <div class="actions">
          <button type="button" onClick={() => setSigningOut(false)}>
            Cancel
          </button>
          <button type="button" class="danger" onClick={() => void signOut()}>
            {texts.length > 0 ? 'Delete and sign out' : 'Sign out'}
          </button>
        </div>
      ) : (
        <div class="actions signed-in-as">
          <span class="soft cut">{you && `Signed in as ${showAuthor(you)}`}</span>
          <button type="button" onClick={() => setSigningOut(true)}>
            Sign out
          </button>
        </div>
      )}
    </dialog>
  );
}

function StoredData() {
  const install = useStore(installState);
  const warning = useStorageWarning();
  return (
    <>
      {warning !== null && <p class="hint">{warning}</p>}
      {install === 'installed' ? <CopyFacts /> : <p>{WHY_NO_COPY[install]}</p>}
      {(install === 'installed' || install === 'off') && (
        <label class="row choice">
          <input
            type="checkbox"
            checked={install === 'installed'}
            onChange={({ currentTarget }) => void chooseOfflineCopy(currentTarget.checked)}
          />
          Keep a copy for offline use
        </label>
      )}
    </>
  );
}

function CopyFacts() {
  const state = useStore(copyState);
  const nowMs = useNow();
  if (state?.refreshedMs == null) return <p>The offline copy isn’t complete yet.</p>;
  const { leftOut } = state.overview;
  const kept = offlineCopy.files.filter((file) => file.leftOut === undefined).length;
  const lacking = [
    ...(leftOut.private > 0 ? [pluralWithCount(leftOut.private, 'private file')] : []),
    ...(leftOut.overLimit > 0
      ? [`${pluralWithCount(leftOut.overLimit, 'file')} beyond its limit`]
      : []),
  ];
  return (
    <p>
      <strong>The board opens without a network.</strong> Its copy has{' '}
      {pluralWithCount(kept, 'file')}, and was updated{' '}
      {showTimeAgo(new Date(state.refreshedMs).toISOString(), nowMs)}.
      {lacking.length > 0 && ` It leaves out ${lacking.join(' and ')}.`}
    </p>
  );
}
