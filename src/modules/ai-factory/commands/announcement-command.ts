/** `nightshift announcement read`: explains how Nightshift reads a mail from the release list. Needs no daemon. */
import { basename } from 'node:path';
import type { Command } from 'commander';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { checkConfig } from '../../../core/installation/check-config.ts';
import { readAnnouncementFile } from '../actions/read-announcement.ts';
import { announcementForPrograms, renderAnnouncement } from './render-announcement.ts';

interface AnnouncementFlags {
  readonly channel?: string;
  readonly notes?: string;
  readonly dns?: string;
  readonly query?: true;
}

export function defineAnnouncement(command: Command): void {
  command
    .description('Shows how Nightshift interprets a release announcement mail. Downloads nothing.')
    .command('read')
    .summary(command.summary())
    .description(
      'Reads a mail and shows what it announces, why Nightshift interprets it that way, what would be downloaded, and which links were refused. This command downloads nothing. If the mail has a DKIM signature, its key is looked up in DNS.',
    )
    .argument('<file>', 'the original mail with all its headers (.eml)')
    .option('--channel <file>', 'file with trusted senders, hosts and keys (default: the configured channel)')
    .option(
      '--notes <place>',
      'read the release notes from this file, or from a folder that contains them under their URL path',
    )
    .option('--dns <file>', 'read DKIM keys from this JSON file ({ name: text }) instead of DNS')
    .option('--query', 'show links with their query string, which may contain a secret')
    .action(async (file: string, options: AnnouncementFlags, self: Command) => {
      process.exitCode = await read(file, options, self.optsWithGlobals<GlobalOptions>());
    });
}

async function read(
  file: string,
  { query, ...sources }: AnnouncementFlags,
  common: GlobalOptions,
): Promise<number> {
  const { announcements } = await checkConfig(common.config);
  const announcement = await readAnnouncementFile({ file, channel: announcements?.channel, ...sources });
  const terminal = terminalFor(common);
  const name = basename(file);
  const view = { query: query === true };
  terminal.print(...renderAnnouncement(name, announcement, view));
  terminal.json({ file: name, ...announcementForPrograms(announcement, view) });
  return EXIT.done;
}
