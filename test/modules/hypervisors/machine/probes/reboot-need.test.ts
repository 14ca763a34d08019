/** Whether a host needs a reboot, from the output of the probe. */
import { describe, expect, it } from 'vitest';
import { parseNeed } from '../../../../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const answers = { exit: 0, stderr: '' };

describe('parseNeed', () => {
  it.each([
    {
      what: 'another kernel boots next',
      stdout: 'running=6.1.0-18\nboot=b1\nnext=6.1.0-28\n',
      need: 'yes',
      why: 'kernel 6.1.0-18 is running, but 6.1.0-28 boots next',
    },
    {
      what: 'the boot loader names its kernel by path',
      stdout: 'running=5.14.0-503.el9\nboot=b1\nnext=/boot/vmlinuz-5.14.0-503.el9\n',
      need: 'no',
      why: 'kernel 5.14.0-503.el9 is running and boots next',
    },
    {
      what: 'packages require a reboot',
      stdout: 'running=6.1.0-28\nboot=b1\nnext=6.1.0-28\nrequired=dbus libc6 \n',
      need: 'yes',
      why: '/run/reboot-required: dbus libc6',
    },
    {
      what: 'both the kernel and packages require a reboot',
      stdout: 'running=6.1.0-18\nboot=b1\nnext=6.1.0-28\nrequired=\n',
      need: 'yes',
      why: 'kernel 6.1.0-18 is running, but 6.1.0-28 boots next. /run/reboot-required',
    },
    {
      what: 'needs-restarting requires a reboot',
      stdout: 'running=6.1.0-28\nboot=b1\nnext=6.1.0-28\nrestarting=1\nrestarting:Reboot is required\n',
      need: 'yes',
      why: 'needs-restarting reports that a reboot is required',
    },
    {
      what: 'needs-restarting fails',
      stdout: 'running=6.1.0-28\nboot=b1\nnext=6.1.0-28\nrestarting=127\n',
      need: 'unclear',
      why: 'needs-restarting failed (exit 127): no output',
    },
    {
      what: 'the next kernel is unknown',
      stdout: 'running=6.1.0-28\nboot=b1\nnext=\n',
      need: 'unclear',
      why: 'the kernel that will boot next is unknown. See the option nextKernel',
    },
    {
      what: 'the command for the next kernel fails half-way',
      stdout: 'running=6.1.0-28\nboot=b1\nnext_failed=1\nnext=6.1.0-28\n',
      need: 'unclear',
      why: 'the kernel that will boot next is unknown. See the option nextKernel',
    },
    {
      what: 'the probe prints nothing',
      stdout: '',
      need: 'unclear',
      why: 'the host returned unexpected output (exit 0)',
    },
  ])('decides whether a host needs a reboot (expected: $need) when $what', ({ stdout, need, why }) => {
    expect(parseNeed({ ...answers, stdout })).toMatchObject({ need, why });
  });

  it('quotes the error output of a host if the check for a pending reboot fails', () => {
    const broken = {
      exit: 0,
      stdout: 'running=1\nboot=b\nnext=\n',
      stderr: 'sudo: a password is required\n',
    };

    expect(parseNeed(broken).why).toContain('sudo: a password is required');
  });
});

it.each([
  { updateProbe: 'exit 0', need: 'no', why: 'kernel 6.1.0-28 is running and boots next' },
  { updateProbe: 'exit 1', need: 'yes', why: 'an update is pending (option updateProbe)' },
  { updateProbe: 'exit 100', need: 'yes', why: 'an update is pending (option updateProbe)' },
  { updateProbe: 'no-such-program', need: 'unclear', why: 'updateProbe failed (exit 127)' },
  { updateProbe: 'exit 137', need: 'unclear', why: 'updateProbe failed (exit 137)' },
])(
  'given the update probe "$updateProbe", decides whether a host needs a reboot (expected: $need)',
  async ({ updateProbe, need, why }) => {
    using host = new LaidOutHost('6.1.0-28');

    const found = await host.need({ nextKernel: 'uname -r', update: 'true', updateProbe });

    expect(found).toMatchObject({
      need,
      why,
      ...(need !== 'unclear' && { bootId: expect.stringMatching(/^[0-9a-f-]{36}$/) }),
    });
  },
);
