/** Makes any fake or simulated host a member of a cluster for `roll-services`. */
import type { Host } from '../../src/core/hosts/host.ts';
import { BOOT_PROBE } from '../../src/modules/hypervisors/machine/probes/host-boot.ts';

/** Options of `roll-services` for one cluster of proxies. */
export function proxyCluster(members: readonly string[]) {
  return { clusters: { proxy: { units: ['haproxy'], members: [...members], keep: 0 } }, settleMinutes: 0 };
}

/** The configured options of a site at which all members of a cluster get an update in one run. */
export function withoutTrial(job: string): Record<string, number> {
  return job === 'reboot-hypervisors' ? { ringDays: 0 } : {};
}

/** Unless `stateOfProxy` says otherwise, its proxy is healthy whenever the host responds. */
export function asMember(name: string, host: Host, stateOfProxy = (): string | undefined => undefined): Host {
  return {
    async run(argv, options) {
      if (!argv.includes('member')) return host.run(argv, options);
      await host.run(['sh', '-c', BOOT_PROBE], options);
      return {
        exit: 0,
        stdout: `names=${name}\nunit=haproxy ${stateOfProxy() ?? 'active'} 1\ntold=\n`,
        stderr: '',
      };
    },
  };
}
