/** For `check-config --connect`: logs in to the other hosts on which a campaign runs the site's commands, without running those. */

import { formatList } from '../../../common/format.ts';
import { type Connection, runCheck } from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import type { SiteRules } from '../options/site-rules.ts';

const COMMAND_MS = 30_000;

/** Never rejects. The commands of `gate` are left to the readiness check, which runs them. */
export function checkCommandHosts(
  clients: Pick<Clients, 'host'>,
  { monitor, holdOff, before, setKernel = [], reinstall }: SiteRules,
): Promise<Connection[]> {
  const uses = [
    ...(monitor ? [{ option: 'monitor', host: monitor.on }] : []),
    ...(reinstall ? [{ option: 'reinstall', host: reinstall.on }] : []),
    ...holdOff.map(({ on }) => ({ option: 'holdOff', host: on })),
    ...before.map(({ on }) => ({ option: 'before', host: on })),
    ...setKernel.map(({ on }) => ({ option: 'setKernel', host: on })),
  ];
  // A name with a placeholder differs for each hypervisor.
  const fixedHosts = uses.filter(({ host }) => !host.includes('{{'));
  const checks = [...Map.groupBy(fixedHosts, ({ host }) => host)].map(([name, ofHost]) =>
    checkLogin(clients, name, formatList([...new Set(ofHost.map(({ option }) => `\`${option}\``))])),
  );
  return Promise.all(checks);
}

function checkLogin(clients: Pick<Clients, 'host'>, name: string, options: string): Promise<Connection> {
  const check = {
    name: `host ${name}`,
    address: `the name in ${options}, \`ssh.addresses\` and \`ssh.jump\``,
    fix: `Campaigns log in to ${name} for ${options}, with the same user and key as on the hypervisors. If it is in no inventory, \`nightshift hosts --trust\` does not list it, so add its host key by hand.`,
  };
  return runCheck(check, async (signal) => {
    const { exit, stdout, stderr } = await clients
      .host(name)
      .run(['true'], { signal, timeoutMs: COMMAND_MS });
    if (exit !== 0)
      throw new Error(`${name} accepted the login but could not run a command: ${stderr || stdout}`);
    return `logged in for ${options}; none of your commands was run`;
  });
}
