/**
 * Lets Node import TypeScript; `.mocharc.json` names this file. The tests don't use tsx, because tsx
 * adds a call that names each closure when it is made, which slows the product's code down.
 */
import { registerHooks } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// The product's worker threads inherit Node's options, but run the built program.
if (isMainThread) {
  process.setSourceMapsEnabled(true);
  const { resolve, load } = await import('./typescriptHooks.mjs');
  registerHooks({ resolve, load });
}
