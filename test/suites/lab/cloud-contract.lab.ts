/** Runs the contract tests of the simulator against a real OpenStack, to keep the simulator realistic. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SshError } from '../../../src/core/hosts/ssh/ssh.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import { cloudContract } from '../../contract/cloud/contract.ts';
import type { Side } from '../../contract/cloud/side.ts';
import { stripBanner } from '../../support/banner.ts';
import { shutCell, silenceCell, sql } from './support/cell.ts';
import {
  ADDRESSES,
  HYPERVISORS,
  IMAGES,
  isSshDown,
  labDir,
  NETWORK_AGENTS,
  NEW_KERNEL,
  OLD_KERNEL,
  openrc,
  RELEASE,
  resetLab,
  serviceHost,
  until,
} from './support/lab.ts';

const up = new URL('openstack/up', import.meta.url).pathname;

async function openLabSide(): Promise<Side> {
  const env = openrc();
  resetLab();
  // Safety check: without the stand-in commands, `reboot` would hit the test machine itself.
  for (const name of HYPERVISORS) await until(() => needStandIn(name), { isExpected: isSshDown });
  return {
    settings: readOpenStackSettings({ env, cwd: labDir, home: labDir }),
    ssh: {
      user: 'root',
      key: readFileSync(join(labDir, 'ssh/id_ed25519')),
      knownHosts: [join(labDir, 'ssh/known_hosts')],
      addresses: ADDRESSES,
    },
    hypervisors: HYPERVISORS,
    admin: { name: 'admin', password: 'lab', project: 'admin' },
    tenant: { name: 'alice', password: 'lab', project: 'alpha' },
    image: IMAGES.plain,
    newestMinor: { zed: 93, '2025.1': 100, '2026.1': 103 }[RELEASE],
    kernels: { old: OLD_KERNEL, next: NEW_KERNEL },
    agents: () => NETWORK_AGENTS,
    until: (look) => until(look, { isExpected: (error) => error instanceof SshError }),
    reset: async () => resetLab(),
    crash: async (name) => host(name, 'crash'),
    async backdateHeartbeat(name) {
      sql(`update nova.services set last_seen_up = last_seen_up - interval 1 minute,
        updated_at = updated_at - interval 1 minute where host = '${serviceHost(name)}';`);
    },
    start: async (name) => host(name, 'agent'),
    loseCell: (how) => (how === 'silent' ? silenceCell() : shutCell()),
    hangConductor: async () => {
      const [pid] = readFileSync(join(labDir, 'run/nova-conductor.pid'), 'utf8').split(' ');
      process.kill(Number(pid), 'SIGSTOP');
      return async () => void process.kill(Number(pid), 'SIGCONT');
    },
    close: async () => resetLab(),
  };
}

function host(name: string, what: 'crash' | 'agent'): void {
  execFileSync(up, ['host', serviceHost(name), what, '--dir', labDir]);
}

function needStandIn(name: string): void {
  const shell = ['-F', join(labDir, 'ssh/config'), serviceHost(name), 'command -v systemctl'];
  const found = stripBanner(execFileSync('ssh', shell, { encoding: 'utf8' }));
  if (found !== join(labDir, 'hostbin/systemctl')) throw new Error(`${name} would run ${found}`);
}

cloudContract(
  `OpenStack ${RELEASE}`,
  openLabSide,
  NETWORK_AGENTS.length > 0 ? [] : ['a network agent that dies'],
);
