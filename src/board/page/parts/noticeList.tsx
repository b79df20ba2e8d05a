/** Shows the notices, and has screen readers read them out. */
import { useEffect } from 'preact/hooks';

import { dismissNotice, notices, type Notice } from '../data/notices.js';
import { useStore } from '../data/store.js';
import { IconButton } from './icons.js';

const SHOWN_MS = 8000;

export function NoticeList() {
  return (
    <div class="notices" role="status">
      {useStore(notices).map((notice) => (
        <NoticeLine key={notice.text} notice={notice} />
      ))}
    </div>
  );
}

function NoticeLine({ notice }: { notice: Notice }) {
  const { text, isError, action } = notice;
  useEffect(() => {
    // An error stays until the user closes it.
    if (isError) return;
    const timer = setTimeout(() => dismissNotice(notice), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [notice]);
  const act = (): void => {
    dismissNotice(notice);
    action?.run();
  };
  return (
    <div class={isError ? 'notice is-error' : 'notice'}>
      <span dir="auto">{text}</span>
      {action && (
        <button type="button" onClick={act}>
          {action.label}
        </button>
      )}
      <IconButton icon="close" label="Close" onClick={() => dismissNotice(notice)} />
    </div>
  );
}
