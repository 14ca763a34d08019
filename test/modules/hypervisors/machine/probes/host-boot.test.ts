/** The probe for a host's boot id and boot time, on sample output and on a real host. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { BOOT_PROBE, parseBoot } from '../../../../../src/modules/hypervisors/machine/probes/host-boot.ts';

it.each<[string, string, object | undefined]>([
  [
    'all fields',
    'running=6.1.0-18\nboot=b1\nbooted=1763760000\n',
    { bootId: 'b1', running: '6.1.0-18', bootedAt: '2025-11-21T21:20:00.000Z' },
  ],
  ['no boot time', 'running=6.1.0-18\nboot=b1\nbooted=\n', { bootId: 'b1', running: '6.1.0-18' }],
  ['an invalid boot time', 'running=6.1.0-18\nboot=b1\nbooted=soon\n', { bootId: 'b1', running: '6.1.0-18' }],
  ['no boot ID', 'running=6.1.0-18\nboot=\nbooted=1763760000\n', undefined],
])('parses boot information that contains %s', (_, stdout, boot) => {
  expect(parseBoot({ exit: 0, stdout, stderr: '' })).toEqual(boot);
});

it.skipIf(!existsSync('/proc/stat'))('reads the boot ID and the boot time from a real host', async () => {
  const { stdout, stderr } = await promisify(execFile)('sh', ['-c', BOOT_PROBE]);

  const boot = parseBoot({ exit: 0, stdout, stderr });

  expect(stderr).toBe('');
  expect(Date.parse(boot?.bootedAt ?? '')).toBeLessThan(Date.now());
});
