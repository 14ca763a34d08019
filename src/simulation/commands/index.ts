/** The commands that work on a simulated cloud. */
import type { CommandList } from '../../core/cli/command-list.ts';

const commands: CommandList = {
  top: [
    {
      usage: 'demo',
      summary: 'watch the four main jobs on a simulated cloud',
      load: async () => (await import('./demo-command.ts')).defineDemo,
    },
  ],
  job: [
    {
      usage: 'test [job...]',
      summary: 'run the tests of jobs on a simulated cloud',
      load: async () => (await import('./job-test-commands.ts')).defineTest,
    },
    {
      usage: 'drill [job...]',
      summary: 'test that jobs recover from a crash at every step',
      load: async () => (await import('./job-test-commands.ts')).defineDrill,
    },
  ],
  campaign: [
    {
      usage: 'rehearse',
      summary: 'forecast a reboot campaign by simulating it on a fleet file',
      load: async () => (await import('./rehearse-command.ts')).defineRehearse,
    },
  ],
};

export default commands;
