/** Draws a QR code in the terminal, so that a phone can open the board's address. */
import { renderUnicodeCompact } from 'uqr';

/** White on black whatever the terminal's colours are, because cameras expect a light border. */
const [LIGHT_ON_DARK, RESET] = ['\x1b[97;40m', '\x1b[0m'];

export function terminalQrCode(text: string): string {
  const lines = renderUnicodeCompact(text, { border: 2 }).split('\n');
  return lines.map((line) => `${LIGHT_ON_DARK}${line}${RESET}\n`).join('');
}
