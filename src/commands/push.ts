/** Sends commits to remotes. */
import { ExchangeCommand } from '../cli/options/exchangeCommand.js';

export default class Push extends ExchangeCommand {
  static override readonly summary = 'Send commits to remotes';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Sends each remote the commits that it lacks. The remote then updates its files.';
  static override readonly idempotent = true;
  static override readonly examples = ['wn push', 'wn push usb'];

  protected readonly mode = 'push';
}
