/** The command that imports Rundeck jobs. */
import type { CommandList } from '../../../core/cli/command-list.ts';

const commands: CommandList = {
  job: [
    {
      usage: 'import',
      summary: 'convert jobs from another job runner',
      load: async () => (await import('./import-command.ts')).defineImport,
    },
  ],
};

export default commands;
