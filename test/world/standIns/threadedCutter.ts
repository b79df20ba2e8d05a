/** Cuts without a thread, which would answer in real time. */
import { cutWindow, type WindowCutter } from '../../../src/core/model/cutWindow.js';

export const cutOnThread: WindowCutter = async (window) => cutWindow(window);
