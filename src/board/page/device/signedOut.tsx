/** Replaces the whole page while the browser isn't signed in. */
import { removeStoredData, signOutCause } from '../data/signOut.js';
import { copyState } from '../data/offlineCopy.js';
import { askFirst } from '../data/questions.js';
import { useStore } from '../data/store.js';
import { QuestionDialog } from '../parts/questionDialog.js';
import { UnsentList, useUnsentTexts } from './unsentList.js';

const EXPLANATIONS = {
  unknown: 'What you typed here is kept, and will be there when you are back.',
  'rights ended':
    'Its access was revoked or has expired, so its copy of the workspace has been deleted.',
  user: 'What the board had stored in this browser has been deleted.',
  'user, offline':
    'What the board had stored in this browser has been deleted. The server learns of the sign-out when this browser next reaches it.',
};

export function SignedOut() {
  const cause = useStore(signOutCause);
  const texts = useUnsentTexts();
  const hasCopy = useStore(copyState) !== null;
  const isByUser = cause.startsWith('user');
  const remove = async (): Promise<void> => {
    const question = {
      title: 'Delete the unsent text?',
      paragraphs: ['Only this browser has it.'],
      action: 'Delete',
    };
    if (texts.length === 0 || (await askFirst(question))) await removeStoredData();
  };
  return (
    <main class="page signed-out">
      <h1>This browser isn’t signed in</h1>
      {(cause !== 'unknown' || texts.length > 0) && <p>{EXPLANATIONS[cause]}</p>}
      <p class="soft">
        Type <code>wn board</code> in the workspace’s folder, and open the address that it prints.
        For a phone, type <code>wn board --phone</code>, or <code>wn board --at</code> with an
        anchor’s address.
      </p>
      {!isByUser && texts.length > 0 && <UnsentList texts={texts} mayDecide={false} />}
      {!isByUser && (texts.length > 0 || hasCopy) && (
        <p>
          <button type="button" class="danger" onClick={() => void remove()}>
            {texts.length > 0 ? 'Delete the unsent text' : 'Delete the offline copy'}
          </button>
        </p>
      )}
      <QuestionDialog />
    </main>
  );
}
