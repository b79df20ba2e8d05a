/** Git's protocol by SSH (gitprotocol-pack(5)), with the user's `ssh`. It needs no `git` here. */
import { shellQuoteLiteral } from '../../core/text/shellQuote.js';
import { RemoteProgram } from '../ssh/sshProgram.js';
import type { SystemSshSettings, SshLocation } from '../ssh/systemSsh.js';
import { advertisementEnd, EMPTY_FETCH_REQUEST, parseAdvertisement } from './gitProtocol.js';
import type { GitTransport } from './gitStorage.js';

export class GitSshTransport implements GitTransport {
  /** A `git-upload-pack` process that has listed its branches and waits for a fetch request. */
  private listing: RemoteProgram | null = null;

  constructor(
    private readonly place: SshLocation,
    private readonly command: SystemSshSettings,
  ) {}

  async advertisement(): Promise<Buffer> {
    await this.leave();
    const [program, branches] = await this.start('git-upload-pack');
    this.listing = program;
    return branches;
  }

  async fetch(request: Buffer, take: (piece: Buffer) => void): Promise<void> {
    const program = this.listing ?? (await this.start('git-upload-pack'))[0];
    this.listing = null;
    program.write(request);
    await program.finish(take);
  }

  async push(request: Buffer): Promise<Buffer> {
    const [[program, branches]] = await Promise.all([this.start('git-receive-pack'), this.leave()]);
    try {
      // Throws for a SHA-256 repository. If it is empty, older servers report its format only here.
      parseAdvertisement(branches);
    } catch (error) {
      program.write(EMPTY_FETCH_REQUEST);
      await program.finish();
      throw error;
    }
    program.write(request);
    return program.finish();
  }

  close(): Promise<void> {
    return this.leave();
  }

  private async start(
    service: string,
  ): Promise<readonly [program: RemoteProgram, branches: Buffer]> {
    const line = `${service} ${shellQuoteLiteral(this.place.path)}`;
    const program = await RemoteProgram.start(this.command, this.place, line);
    return [program, await program.read(advertisementEnd)];
  }

  /** Ends the waiting `git-upload-pack` process, if any, without fetching. */
  private async leave(): Promise<void> {
    const program = this.listing;
    this.listing = null;
    program?.write(EMPTY_FETCH_REQUEST);
    await program?.finish();
  }
}
