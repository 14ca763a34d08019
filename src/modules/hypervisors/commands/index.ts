/** The commands for hypervisors that have a handler of their own. */
import type { CommandList } from '../../../core/cli/command-list.ts';
import { DRAIN, GO_BACK } from '../actions/index.ts';

const commands: CommandList = {
  top: [
    {
      usage: 'init',
      summary: 'create an initial configuration file',
      load: async () => (await import('./init-command.ts')).defineInit,
    },
  ],
  hypervisor: [{ ...DRAIN, load: async () => (await import('./drain-command.ts')).defineDrain }],
  campaign: [
    { ...GO_BACK, load: async () => (await import('./go-back-command.ts')).defineGoBack },
    {
      parent: {
        name: 'shadow',
        summary: 'compare reboots planned in dry runs with actual reboots',
        description:
          'Compares the reboots that a campaign planned in dry runs with the reboots that operators performed.',
      },
      usage: 'report',
      summary: 'compare reboots planned in dry runs with actual reboots',
      load: async () => (await import('./report-commands.ts')).defineShadowReport,
    },
  ],
  cloud: [
    {
      usage: 'audit',
      summary: 'list problems in the cloud and how to fix them',
      load: async () => (await import('./report-commands.ts')).defineAudit,
    },
  ],
};

export default commands;
