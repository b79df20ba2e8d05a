/** Debian's Chromium, driven by playwright-core. One process serves a whole test file. */
import { spawnSync } from 'node:child_process';

import axe, { type AxeResults } from 'axe-core';
import {
  type Browser,
  type BrowserContext,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';

import { eventually } from '../../support/anchor.js';

import { skip } from '../../support/skip.js';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];

/** `hostRules` are in the form of Chromium's `--host-resolver-rules`. */
function chromiumFlags(hostRules: readonly string[] = []): string[] {
  // Chromium calls Google's servers by itself. The first rule that fits a host applies.
  const loopbackOnly = ['MAP 127.0.0.1 127.0.0.1', 'MAP localhost 127.0.0.1', 'MAP * ~NOTFOUND'];
  return [
    // Without a graphics card, Chromium would emulate one, which costs more than drawing without.
    '--disable-gpu',
    // A proxy would look up the hosts in Chromium's place.
    '--no-proxy-server',
    `--host-resolver-rules=${[...hostRules, ...loopbackOnly].join(',')}`,
  ];
}

export function chromiumPath(): string | undefined {
  return NAMES.map((name) =>
    spawnSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).stdout?.trim(),
  ).find((path) => path);
}

/** A phone's browser, which keeps its data in the folder `profile` from one start to the next. */
export function startPhone(
  profile: string,
  hostRules: readonly string[],
  args: readonly string[] = [],
): Promise<BrowserContext> {
  return chromium.launchPersistentContext(profile, {
    executablePath: chromiumPath()!,
    args: [...chromiumFlags(hostRules), ...args],
    viewport: { width: 390, height: 780 },
    hasTouch: true,
    isMobile: true,
    locale: 'en-US',
    reducedMotion: 'reduce',
  });
}

/** Null if this machine has none. */
export async function launchChromium(
  env?: Readonly<Record<string, string>>,
): Promise<Browser | null> {
  const executablePath = chromiumPath();
  if (executablePath === undefined) return null;
  return chromium.launch({ executablePath, args: chromiumFlags(), ...(env && { env }) });
}

/** Call in a `before` hook. */
export async function openBrowser(context: Mocha.Context): Promise<Browser> {
  return (await launchChromium()) ?? skip(context, 'needs Chromium');
}

/** What axe finds serious or critical: the rule, and the first element. */
export async function faultsOf(page: Page): Promise<string[]> {
  // A text that is still fading in has too little contrast.
  await page.emulateMedia({ reducedMotion: 'reduce' });
  if (await page.evaluate('!window.axe')) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<AxeResults>(
    "axe.run({ resultTypes: ['violations'] })",
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}

/** A finger that rests on `from`, moves to `to` and lets go. */
export async function dragByTouch(page: Page, from: Locator, to: Locator): Promise<void> {
  const session = await page.context().newCDPSession(page);
  const touch = async (type: 'touchStart' | 'touchMove' | 'touchEnd', x = 0, y = 0) =>
    session.send('Input.dispatchTouchEvent', {
      type,
      touchPoints: type === 'touchEnd' ? [] : [{ x, y }],
    });
  const [start, end] = await Promise.all([centre(from), centre(to)]);
  await touch('touchStart', ...start);
  // A move before the page has lifted the card would scroll instead.
  await page.locator('.ghost').waitFor();
  for (let step = 1; step <= 5; step++) {
    const at = (index: 0 | 1): number => start[index] + ((end[index] - start[index]) * step) / 5;
    await touch('touchMove', at(0), at(1));
  }
  await touch('touchEnd');
}

async function centre(locator: Locator): Promise<readonly [number, number]> {
  const { x, y, width, height } = (await locator.boundingBox())!;
  return [x + width / 2, y + height / 2];
}

/** `page.waitForFunction` repeats its test by `eval`, which the board's security policy forbids. */
export async function untilTrue(page: Page, expression: string): Promise<void> {
  await eventually(expression, () => page.evaluate<boolean>(expression));
}
