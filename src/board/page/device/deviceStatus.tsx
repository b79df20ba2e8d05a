/** The corner of the header: whether the page is offline, how old its state is, and what waits. */
import { connectionStateStore } from '../data/connection.js';
import { pluralWithCount } from '../data/format.js';
import { installState } from '../data/install.js';
import { copyState } from '../data/offlineCopy.js';
import { isServerSlow } from '../data/query.js';
import { pendingEdits, refusedEdits } from '../data/queue.js';
import { isDeviceDialogOpen } from '../data/storageWarnings.js';
import { useStore } from '../data/store.js';
import { unstoredNames } from '../data/typedStorage.js';
import { IconButton } from '../parts/icons.js';
import { showTimeAgo } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';

export function DeviceStatus() {
  const isOffline = useStore(connectionStateStore) === 'offline';
  const isSlow = useStore(isServerSlow);
  const waiting = useStore(pendingEdits).length;
  const refused = useStore(refusedEdits).length;
  const hasUnstored = useStore(unstoredNames).size > 0;
  const install = useStore(installState);
  const age = useAgeOfCopy();
  const open = (): void => isDeviceDialogOpen.set(true);
  const status = (kind: string, text: string, detail?: string | null) => (
    <button type="button" class={`status ${kind}`} aria-haspopup="dialog" onClick={open}>
      <span>{text}</span> {detail && <span class="detail">{detail}</span>}
    </button>
  );
  const offline = isOffline ? 'Offline. ' : '';
  if (hasUnstored) return status('is-error', `${offline}Storage is full.`, 'Keep this tab open');
  const alsoWaiting = isOffline && waiting > 0 ? `, and ${waiting} more kept here` : '';
  if (refused > 0)
    return status(
      'is-error',
      `${offline}${pluralWithCount(refused, 'change')} not saved${alsoWaiting}`,
      isOffline ? age : null,
    );
  if (isOffline) {
    const kept = `${pluralWithCount(waiting, 'change')} kept here and sent later.`;
    return status('offline', offline + (waiting === 0 ? 'What you type is kept here.' : kept), age);
  }
  if (isSlow) return status('offline', 'Waiting for the server…', age);
  if (install === 'needs https') return status('quiet', 'Offline use needs HTTPS');
  if (install === 'refused') return status('quiet', 'No offline use in this browser');
  return (
    <IconButton
      icon="device"
      label="This browser"
      title="Offline use and sign-out"
      onClick={open}
    />
  );
}

/** For a phone, on which an open card covers the header. */
export function OfflineLine({ card }: { card: string }) {
  const isOffline = useStore(connectionStateStore) === 'offline';
  const isSlow = useStore(isServerSlow);
  const waiting = useStore(pendingEdits).filter((edit) => edit.card === card).length;
  const age = useAgeOfCopy();
  if (!isOffline && !isSlow) return null;
  const parts = [
    isOffline ? 'No connection' : 'Connecting',
    age?.toLowerCase() ?? [],
    waiting === 0 ? [] : `${pluralWithCount(waiting, 'change')} to send`,
  ];
  return <p class="offline-line cut">{parts.flat().join(' · ')}</p>;
}

function useAgeOfCopy(): string | null {
  const state = useStore(copyState);
  useNow();
  if (state === null) return null;
  if (state.refreshedMs === null) return 'Some files are missing';
  return `Updated ${showTimeAgo(new Date(state.refreshedMs).toISOString(), Date.now())}`;
}
