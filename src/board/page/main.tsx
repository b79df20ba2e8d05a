/** Starts the page. */
import { render } from 'preact';

import { App } from './app.js';
import { connect, listen } from './data/connection.js';
import { send } from './data/edits.js';
import { notifyError } from './data/notices.js';
import { loadMarkdown } from './parts/markdown.js';
import './style/page.css';

render(<App />, document.getElementById('page')!);
connect();
// Preloads the Markdown parser: after the first paint, but before the page may go offline.
setTimeout(loadMarkdown, 2000);
for (const input of ['pointerover', 'keydown'])
  addEventListener(input, loadMarkdown, { once: true });
// Sends the edits that were still unsaved when the page was last closed.
void send();
listen((event) => {
  if (event !== 'everything' && 'notice' in event) notifyError(event.notice);
});
