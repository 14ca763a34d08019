/** The commands of patch compliance that read local files, and so have no route in the API. */
import type { CommandList } from '../../../core/cli/command-list.ts';

const commands: CommandList = {
  patch: [
    {
      usage: 'preview-feed <file>',
      summary: 'show how Nightshift reads a scanner export',
      afterNoun: 'preview',
      load: async () => (await import('./preview-feed.ts')).definePreviewFeed,
    },
  ],
};

export default commands;
