/** The commands that read announcements and handle bundles by hand. */
import type { CommandList } from '../../../core/cli/command-list.ts';

const commands: CommandList = {
  release: [
    {
      usage: 'announcement',
      summary: 'show how a release announcement mail is interpreted',
      load: async () => (await import('./announcement-command.ts')).defineAnnouncement,
    },
    {
      usage: 'bundle',
      summary: 'fetch, verify and unpack release bundles',
      load: async () => (await import('./bundle-commands.ts')).defineBundle,
    },
  ],
};

export default commands;
