/** Starts the page. */
import { render } from 'preact';

import { App } from './app.js';
import { connectEventStream, onServerEvent } from './data/connection.js';
import { startSendingEdits } from './data/edits.js';
import { installPage } from './data/install.js';
import { notifyError } from './data/notices.js';
import { startOfflineCopy } from './data/offlineCopy.js';
import { watchSignOut } from './data/signOut.js';
import { watchStorage } from './data/storageWarnings.js';
import { loadMarkdownRenderer } from './markdown/markdown.js';
import { ignoreSecondClicks } from './parts/doubleClick.js';
import './style/page.css';

startOfflineCopy();
watchStorage();
watchSignOut();
ignoreSecondClicks();
render(<App />, document.getElementById('page')!);
connectEventStream();
installPage();
// Preloads the Markdown parser: after the first paint, but before the page may go offline.
setTimeout(loadMarkdownRenderer, 2000);
for (const input of ['pointerover', 'keydown'])
  addEventListener(input, loadMarkdownRenderer, { once: true });
void startSendingEdits();
onServerEvent((event) => {
  if (event !== 'everything' && 'notice' in event) notifyError(event.notice);
});
