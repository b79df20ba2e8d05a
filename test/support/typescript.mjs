/**
 * Lets Node import TypeScript; `.mocharc.json` names this file. The tests don't use tsx, because tsx
 * adds a call that names each closure when it is made, which slows the product's code down.
 *
 * `.mocharc.json` also turns `require()` of ES modules off. Otherwise mocha would try `require()`
 * for each test file before `import()`.
 */
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// The product's worker threads inherit Node's options, but run the built program.
if (isMainThread) {
  process.setSourceMapsEnabled(true);
  register('./typescriptHooks.mjs', import.meta.url);
}
