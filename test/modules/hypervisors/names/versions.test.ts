import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  compareDebVersions,
  compareRpmVersions,
} from '../../../../src/modules/hypervisors/names/versions.ts';
import { versionPairs } from '../../../support/version-oracle.ts';

it.each([
  ['dpkg', '6.12.96-1~deb12u1', '6.12.100-1~deb12u1'],
  ['dpkg', '6.12.95-1~deb12u1', '6.12.95-1'],
  ['dpkg', '7.2+dfsg-7+deb12u19', '1:7.2+dfsg-7+deb12u18'],
  ['dpkg', '6.1.177-1', '6.1.177+1'],
  ['dpkg', '3.20240910.1~deb12u1', '3.20240910.1'],
  ['RPM', '17:10.1.0-17.el9_8.alma.1', '17:10.1.0-17.el9_8.4.alma.1'],
  ['RPM', '5.14.0-687.5.1.el9_8', '5.14.0-687.24.1.el9_8'],
  ['RPM', '1.0~rc1-1', '1.0-1'],
  ['RPM', '1.0-1', '1.0^git1-1'],
  ['RPM', '1.0^git1-1', '1.0.1-1'],
])('%s puts %s before %s', (tool, lower, higher) => {
  const compare = tool === 'dpkg' ? compareDebVersions : compareRpmVersions;

  expect([compare(lower, higher), compare(higher, lower), compare(lower, lower)].map(Math.sign)).toEqual([
    -1, 1, 0,
  ]);
});

it.skipIf(!existsSync('/usr/bin/dpkg'))('orders random versions as the real dpkg does', async () => {
  const pairs = await fc.sample(versionPairs(['.', '+', '~', '-1']), { numRuns: 300 });
  const script = pairs.map(([a, b]) => {
    const relation = ['lt', 'eq', 'gt'][Math.sign(compareDebVersions(a, b)) + 1];
    return `dpkg --compare-versions '${a}' ${relation} '${b}' || echo 'not ${a} ${relation} ${b}'`;
  });

  expect(execFileSync('sh', { input: script.join('\n'), encoding: 'utf8' })).toBe('');
});
