/** `nightshift init`: writes a first configuration and prints the next steps. */

import type { Command } from 'commander';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { createToken } from '../../../core/cli/commands/token-command.ts';
import type { InitOptions } from '../setup/init.ts';

const NEXT_STEPS = [
  'Confirm the SSH host keys:     nightshift hosts --trust',
  'Test the connections:          nightshift check-config --connect',
  'Preview the reboots:           nightshift run reboot-hypervisors',
];

export function defineInit(command: Command): void {
  command
    .description(
      'Writes a short configuration file for dry runs, with a new API token, your cloud and your SSH key. The file is written to /etc/nightshift for root, to ~/.config/nightshift for other users, or to the path given with --config. An existing file is never overwritten.',
    )
    .option(
      '--cloud <name>',
      'name of the cloud in clouds.yaml (default: OS_CLOUD, or the only cloud in the file)',
    )
    .option('--ssh-user <name>', 'SSH user on the hypervisors (default: your user name)')
    .option('--ssh-key <file>', 'SSH private key (default: your SSH agent, your key in ~/.ssh, or a new key)')
    .addHelpText('after', '\nExample: nightshift init --cloud prod --ssh-user root')
    .action(async (_: unknown, self: Command) => {
      const options = self.optsWithGlobals<GlobalOptions & InitOptions>();
      const { initialize } = await import('../setup/init.ts');
      const { token, sha256 } = createToken();
      const { file, text, todo, isForService } = initialize(options, sha256);
      const start = `Start the daemon and console:  ${isForService ? 'sudo systemctl enable --now nightshift' : 'nightshift daemon'}`;
      const terminal = terminalFor(options);
      terminal.print(
        `Wrote ${file}:`,
        '',
        text.replaceAll(/^(?=.)/gm, '  '),
        `Token for the API and the web console (shown only once): ${token}`,
        '',
        'Next steps:',
        ...[...todo, ...NEXT_STEPS, start].map((step, i) => `  ${i + 1}. ${step}`),
      );
      terminal.json({ file, token, todo });
    });
}
