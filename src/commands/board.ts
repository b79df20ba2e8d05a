/** Shows the workspace in the browser. */
import { styleFor } from '../cli/output.js';
import { Flags, ServerCommand } from '../cli/command.js';
import { printOrRevokeTickets } from '../cli/unprintedTickets.js';
import { createAnchorSignInUrl, createMemberSignInUrl } from '../board/guestAddress.js';
import { terminalQrCode } from '../board/qrCode.js';
import { serveBoard, type BoardSignInUrls, type PhoneAccessOptions } from '../board/serveBoard.js';
import { phoneRightFlags } from '../cli/options/rightFlags.js';
import { withoutForeignToken } from '../app/claims/foreignToken.js';
import { ENDS_EARLY_SHAPE, grantEndText } from '../app/results/grantEnd.js';
import type { DelegationOptions } from '../app/rights/delegation.js';
import { readTlsFiles } from '../board/server.js';
import { openBrowser } from '../node/openBrowser.js';

const PHONE_RIGHTS_MS = 30 * 86_400_000;
/** Without TLS, others in the network can copy the phone's cookie, and use it until the rights end. */
const UNENCRYPTED_PHONE_RIGHTS_MS = 86_400_000;

export default class Board extends ServerCommand<typeof Board> {
  static override readonly summary = 'Show tasks, notes and devices in the browser';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Opens a page with the workspace’s tasks as cards, its notes, history, jobs and devices. It ' +
    'works without the internet, until you press Ctrl-C. The printed address signs in one browser. ' +
    'If the board runs already, wn prints a new address of that board, and ends.' +
    '\n\n' +
    'A card is a Markdown file with the field status, or of a type for which wn.yaml declares it. ' +
    'What you change on the board is in the file at once. While the board runs, wn also commits ' +
    'each file that you save in an editor, and syncs with your remotes. If several people change ' +
    'a card at once, wn merges their edits.\n\n' +
    'With --phone, wn also prints a QR code. The phone that opens it first becomes a device of its ' +
    'own, with the rights that you name. It works while this command runs, in the same network. ' +
    'wn device list shows it, and wn device revoke phone ends its access at once.\n\n' +
    'With --at, wn serves nothing. It prints the address of the board that an anchor serves (wn ' +
    'anchor --board), and ends. The first browser that opens the address becomes a device with ' +
    'these rights. In a workspace with members, a writer or reader can’t grant rights, and adds ' +
    '--as-member instead.\n\n' +
    'Without a certificate, others in that network can read what the phone sends and receives, ' +
    'and act in its name. Use --phone only in a network that you trust, or give --tls-cert and ' +
    '--tls-key.';
  static override readonly flags = {
    port: Flags.integer({
      min: 1,
      max: 65_535,
      helpValue: 'N',
      description: 'Listen on this port. Default: the same one each time.',
    }),
    'no-open': Flags.boolean({ description: 'Print the address without opening a browser.' }),
    phone: Flags.boolean({ description: 'Let a phone in the local network use the board.' }),
    ...phoneRightFlags,
    for: Flags.duration({
      dependsOn: ['phone'],
      description:
        'How long the phone’s rights are valid (30d, or 1d without TLS); 0 means for ever.',
    }),
    at: Flags.string({
      helpValue: 'URL',
      exclusive: ['port', 'host'],
      description: 'Open the board that the anchor at this address serves.',
    }),
    'as-member': Flags.boolean({
      dependsOn: ['at'],
      exclusive: ['act', 'path', 'for'],
      description: 'Make the browser one of your devices, with all rights of your role.',
    }),
    host: Flags.string({
      dependsOn: ['phone'],
      helpValue: 'HOST',
      description: 'Name or address at which the phone reaches this machine.',
    }),
    'tls-cert': Flags.string({
      helpValue: 'FILE',
      description: 'Encrypt the phone’s connection with this certificate for --host (PEM).',
      dependsOn: ['phone', 'host', 'tls-key'],
    }),
    'tls-key': Flags.string({
      helpValue: 'FILE',
      description: 'The certificate’s key (PEM).',
      dependsOn: ['tls-cert'],
    }),
  };
  /** Time to finish a save, and to close the pages. */
  static override readonly graceMs = 5_000;
  static override readonly examples = ['wn board', 'wn board --phone --path tasks --for 7d'];
  static override readonly result = `{ready, address, phone?, expires?, ${ENDS_EARLY_SHAPE}}, once it listens`;

  protected async execute(): Promise<void> {
    const { port = null, phone, at } = this.flags;
    if (at !== undefined) {
      this.context.stdout.check?.();
      const repository = await this.repository();
      const urls = this.flags['as-member']
        ? await createMemberSignInUrl(this.context, repository, at)
        : await createAnchorSignInUrl(this.context, repository, at, this.rights());
      await this.printAddress(phone ? { ...urls, phone: urls.address } : urls);
      return undefined;
    }
    const wish = { port, phone: phone ? this.phone() : null };

    const context = await withoutForeignToken(this.context);
    const ready = async (urls: BoardSignInUrls): Promise<void> => {
      if (styleFor(this.context).isPlain && !context.json)
        await this.notice(
          `The board runs ${urls.isOfOther ? 'already' : 'until you press Ctrl-C'}. Open it in a browser:`,
        );
      await this.printAddress(urls);
    };
    await serveBoard(context, wish, ready, this.notice);
  }

  private rights(): DelegationOptions {
    const { act, path = null, phone, at, 'tls-cert': cert } = this.flags;
    const hasTls = at === undefined ? cert !== undefined : URL.parse(at)?.protocol === 'https:';
    const forMs =
      this.flags.for ?? (phone && !hasTls ? UNENCRYPTED_PHONE_RIGHTS_MS : PHONE_RIGHTS_MS);
    return { act, path, expiresMs: forMs === 0 ? null : forMs };
  }

  private phone(): PhoneAccessOptions {
    const { host = null, 'tls-cert': cert, 'tls-key': key } = this.flags;
    return { ...this.rights(), host, tls: readTlsFiles(this.context.cwd, cert, key) };
  }

  private async printAddress({ address, phone, end }: BoardSignInUrls): Promise<void> {
    const { json, stdout, interactive } = this.context;
    if (phone !== undefined && !json) {
      const code = `${terminalQrCode(phone)}on the phone: ${phone}\n`;
      await printOrRevokeTickets(this.context, () => stdout.write(code));
    }
    const said = { ready: true, address, ...(phone !== undefined && { phone }), ...end };
    const text = phone === undefined ? address : `on this machine: ${address}`;
    await printOrRevokeTickets(this.context, () => this.announce(said, text));
    const whose = phone === undefined ? 'the browser’s right' : 'the phone’s right';
    if (end !== undefined) await this.notice(grantEndText(whose, end));
    if (phone?.startsWith('http:') === true) {
      await this.notice(
        'others in this network can read what the phone sends; to encrypt it: --tls-cert, --tls-key',
      );
    }
    if (interactive && !this.flags['no-open']) await openBrowser(address);
  }
}
