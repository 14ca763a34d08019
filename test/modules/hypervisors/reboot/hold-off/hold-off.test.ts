/** Hold-off commands: their placeholders, and the quoted undo commands in the hand-back file. */
import { describe, expect, it } from 'vitest';
import {
  fillInHypervisor,
  fillMatchers,
  hasHypervisorPlaceholder,
  unknownPlaceholders,
} from '../../../../../src/modules/hypervisors/names/placeholders.ts';
import {
  describeHowToEndSilences,
  describeHowToUndo,
  fillHoldOffCommand,
  formatSiteCommand,
} from '../../../../../src/modules/hypervisors/reboot/hold-off/hold-off.ts';

const HV = 'hv01.example.org';

describe('placeholders for the hypervisor name', () => {
  it.each([
    { text: '{{ hypervisor }}', filled: 'hv01.example.org' },
    { text: 'host={{shortname}}!', filled: 'host=hv01!' },
    { text: '{{ hypervisor }} {{ shortname }}', filled: 'hv01.example.org hv01' },
    { text: 'osd', filled: 'osd' },
  ])('fills in the hypervisor name in the template $text', ({ text, filled }) => {
    expect(fillInHypervisor(text, HV)).toBe(filled);
  });

  it('recognises valid placeholders for the hypervisor name', () => {
    expect(unknownPlaceholders('{{ hypervisor }} {{ host }} {{shortname}} {{}}')).toEqual(['host', '']);
    expect(hasHypervisorPlaceholder('instance {{ host }}')).toBe(false);
    expect(hasHypervisorPlaceholder('{{ shortname }}:.*')).toBe(true);
  });

  it('matches only the exact hypervisor name in an alert matcher', () => {
    const matchers = fillMatchers({ instance: '{{ hypervisor }}(:\\d+)?', severity: '.*' }, HV);

    expect(matchers).toEqual({ instance: 'hv01\\.example\\.org(:\\d+)?', severity: '.*' });
    expect(new RegExp(`^(?:${matchers['instance']})$`).test('hv01xexample.org')).toBe(false);
  });
});

describe('the contents of the recovery file', () => {
  const command = {
    name: 'noout',
    on: 'ceph1',
    before: ['ceph', 'osd', 'add-noout', '{{ shortname }}'],
    after: ['ceph', 'osd', 'rm-noout', '{{ shortname }}'],
  };

  it('the recovery file contains the ssh command that undoes a pre-reboot (holdOff) command', () => {
    expect(describeHowToUndo(fillHoldOffCommand(command, HV), HV)).toEqual([
      '# noout: this command was run on ceph1 for the reboot of hv01.example.org. To undo it:',
      "ssh ceph1 -- 'ceph osd rm-noout hv01'",
    ]);
  });

  it('quotes the undo command for both the local and the remote shell', () => {
    const after = ['sh', '-c', "echo 'a b'"];

    expect(describeHowToUndo(fillHoldOffCommand({ ...command, after }, HV), HV)[1]).toBe(
      String.raw`ssh ceph1 -- 'sh -c '\''echo '\''\'\'''\''a b'\''\'\'''\'''\'''`,
    );
  });

  it('the recovery file contains the configured undo instructions if there are any', () => {
    const undo = 'ssh root@ceph1 ceph osd rm-noout {{ shortname }}';

    expect(describeHowToUndo(fillHoldOffCommand({ ...command, undo }, HV), HV)[1]).toBe(
      'ssh root@ceph1 ceph osd rm-noout hv01',
    );
  });

  it('the recovery file says when the alert silences expire', () => {
    expect(describeHowToEndSilences(HV, Date.parse('2026-11-24T23:41:00Z'), ['amtool …'])).toEqual([
      '# Alerts for hv01.example.org are silenced until Tue 24 Nov 2026 23:41 UTC. To end the silence now:',
      'amtool …',
    ]);
  });
});

it('formats a command so that it can be pasted into a shell', () => {
  expect(formatSiteCommand('ceph1', ['ceph', 'osd', 'set', 'no out'])).toBe(
    "`ceph osd set 'no out'` on ceph1",
  );
});
