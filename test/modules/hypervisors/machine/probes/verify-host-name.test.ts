/** Comparison of the name that a host reports with the name under which it was contacted. */
import { expect, it } from 'vitest';
import { whyWrongHost } from '../../../../../src/modules/hypervisors/machine/probes/verify-host-name.ts';

const said = (names: string) => ({ exit: 0, stdout: `running=6.1.0-18\nnames=${names}\n`, stderr: '' });

it.each([
  ['hv07', 'hv07', 'nobody else'],
  ['hv07.example.org', 'hv07 hv07.example.org', 'nobody else'],
  ['hv07.example.org', 'HV07', 'nobody else'],
  // Libvirt uses the first name in the host's /etc/hosts.
  ['rack2-hv07.example.org', 'hv07 rack2-hv07.example.org', 'nobody else'],
  ['hv07', 'hv070', 'hv070'],
  ['hv07.example.org', 'ctl1 ctl1.example.org', 'ctl1'],
  ['hv07', '', 'nothing'],
])(
  'checks that a connection to %s reached the right machine (reported hostnames: "%s", reached instead: %s)',
  (hypervisor, names, other) => {
    const why = whyWrongHost(said(names), hypervisor);

    expect(why ?? 'nobody else').toContain(other);
  },
);
