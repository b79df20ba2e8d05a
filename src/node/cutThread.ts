/** The whole program of the thread that cuts and hashes large contents (`threadedCutter.ts`). */
import { parentPort } from 'node:worker_threads';
import { cutWindow, type ContentWindow } from '../core/model/cutWindow.js';

parentPort?.on('message', (window: ContentWindow) => parentPort?.postMessage(cutWindow(window)));
// Says that the thread is ready.
parentPort?.postMessage([]);
