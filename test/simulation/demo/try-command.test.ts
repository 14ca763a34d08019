/** The demo knows which commands it cannot simulate, and finds that out without running them. */
import { expect, it } from 'vitest';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { whyNotSimulated } from '../../../src/simulation/demo/try-command.ts';

it.each([
  ['df -h / | tail -n 1; uptime; whoami', undefined],
  ['sudo systemctl stop nova-compute; sudo apt-get update; sudo reboot; sleep 600', undefined],
  ['systemctl restart libvirtd', undefined],
  ['certbot renew 2>/dev/null || true', 'the program certbot'],
  ['systemctl is-active slurmd', 'the service slurmd'],
  ['tail -n 5 /var/log/syslog', 'the command "tail -n 5 /var/log/syslog"'],
  ['test -f /etc/app.conf', 'the file /etc/app.conf'],
  ['echo 1 >/tmp/x', 'a writable disk'],
  ['sudo apt-get install -y htop', 'these packages'],
])('trying %j changes nothing, and finds the lack of %s', async (script, lack) => {
  const { world } = openInProcessSimulator({ seed: 1, hypervisors: 4, servers: 4, at: 0 });
  const before = JSON.stringify(world.state);

  const why = await whyNotSimulated(world, 'hv01', ['sh', '-c', script]);

  expect(why).toBe(lack && `the simulated hosts lack ${lack}`);
  expect(JSON.stringify(world.state)).toBe(before);
});
