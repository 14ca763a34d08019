/** Checks that the inventories and the secrets of jobs can be read. */
import { formatCount } from '../../common/format.ts';
import type { Config } from '../config/read-config.ts';
import type { OpenedClients } from '../installation/clients.ts';
import { type Connection, runCheck, skipped } from './check.ts';

export function checkJobAccess({ secrets }: Config, opened: OpenedClients): Promise<Connection>[] {
  const checks = Object.entries(secrets).map(async ([name, { jobs }]) => {
    const [job] = jobs;
    if (job === undefined) return skipped(`secret ${name}`, 'no job is allowed to use it');
    const address = `\`secrets.${name}.from\``;
    return runCheck(
      { name: `secret ${name}`, address, fix: `Check ${address} as the daemon's user.` },
      async () => {
        await opened.jobSecrets.reveal(job, name);
        return `readable; may be used by ${jobs.join(', ')}`;
      },
    );
  });
  const { inventory } = opened.forRun({ job: '', acting: false });
  if (inventory === undefined) return checks;
  const target = {
    name: 'inventories',
    address: '`inventories`',
    fix: 'Correct the inventory; no reload is needed.',
  };
  return [
    ...checks,
    runCheck(
      target,
      async () =>
        `${formatCount((await inventory()).length, 'host')}; to test the logins, run \`nightshift hosts\``,
    ),
  ];
}
