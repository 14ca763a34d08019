/** The commands that export a fleet and plan on it. */
import type { CommandList } from '../../../core/cli/command-list.ts';

const commands: CommandList = {
  cloud: [
    {
      usage: 'fleet',
      summary: 'export an inventory of the cloud',
      load: async () => (await import('./fleet-command.ts')).defineFleet,
    },
    {
      usage: 'plan',
      summary: 'plan a defragmentation from a fleet file, or check a plan',
      load: async () => (await import('./plan-commands.ts')).definePlan,
    },
  ],
};

export default commands;
