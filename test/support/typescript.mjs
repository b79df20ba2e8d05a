/**
 * Lets Node import TypeScript; `.mocharc.json` names this file. The tests don't use tsx, because tsx
 * adds a call that names each closure when it is made, which slows the product's code down.
 *
 * `.mocharc.json` also turns `require()` of ES modules off. Otherwise mocha would try `require()`
 * for each test file before `import()`.
 */
import module from 'node:module';
import { isMainThread } from 'node:worker_threads';
// The loaded files call it on this thread, whereas the hooks may run on another.
import './assignable.mjs';

// The product's worker threads inherit Node's options, but run the built program.
if (isMainThread) {
  process.setSourceMapsEnabled(true);
  // Node.js 26 warns of `register`. Its successor is missing in Node.js 20.
  if (parseInt(process.versions.node) >= 26) {
    const { resolve, load } = await import('./typescriptHooks.mjs');
    module.registerHooks({ resolve, load });
  } else module.register('./typescriptHooks.mjs', import.meta.url);
}
