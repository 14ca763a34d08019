/** Kernels that are installed, but not running. */
import { expect, it } from 'vitest';
import { isSpareKernel } from '../../../../src/modules/patching/findings/kernel-packages.ts';

it.each([
  ['linux-image-6.8.0-88-generic', '6.8.0-88.89', '6.8.0-90-generic', true],
  ['linux-headers-6.8.0-88', '6.8.0-88.89', '6.8.0-90-generic', true],
  ['linux-image-6.8.0-9-generic', '6.8.0-9.9', '6.8.0-90-generic', true],
  ['linux-image-6.12.43+deb13-amd64', '6.12.43-1', '6.12.48+deb13-amd64', true],
  ['kernel-core', '5.14.0-570.12.1.el9_6', '5.14.0-570.17.1.el9_6.x86_64', true],
  ['linux-modules-6.8.0-90-generic', '6.8.0-90.91', '6.8.0-90-generic', false],
  ['linux-image-6.12.48+deb13-amd64', '6.12.48-1', '6.12.48+deb13-amd64', false],
  ['kernel', '0:5.14.0-570.17.1.el9_6', '5.14.0-570.17.1.el9_6.x86_64', false],
  ['kernel', '5.14.0', '5.14.0-570.17.1.el9_6.x86_64', false],
  ['kernel-tools', '5.14.0-570.12.1.el9_6', '5.14.0-570.17.1.el9_6.x86_64', false],
  ['kernel-default', '5.14.21-150500.55.39.1', '5.14.21-150500.55.39-default', false],
  ['linux-image-amd64', '6.1.119-1', '6.1.0-25-amd64', false],
  ['linux-image-6.8.0-88-generic', '6.8.0-88.89', 'unknown', false],
  ['openssl', '3.0.7-27.el9', '5.14.0-570.17.1.el9_6.x86_64', false],
])('decides whether %s %s is spare while %s runs', (name, version, running, isSpare) => {
  expect(isSpareKernel({ name, version, running })).toBe(isSpare);
});
