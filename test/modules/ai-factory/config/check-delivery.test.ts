/** Bundles are delivered over SFTP, which only the built-in SSH client speaks. */
import { expect, it } from 'vitest';
import type { Config } from '../../../../src/core/config/read-config.ts';
import checkDelivery from '../../../../src/modules/ai-factory/config/check-delivery.ts';

const DELIVER = { host: 'bastion', dir: '/srv/bundles' };
const check = (ssh: object, deliver?: object) =>
  checkDelivery({ ssh, announcements: { bundles: { deliver } } } as unknown as Config);

it("refuses a delivery with OpenSSH's client, and nothing else", () => {
  expect(() => check({ config: '/etc/ssh_config' }, DELIVER)).toThrow('announcements.bundles.deliver');
  expect(check({ config: '/etc/ssh_config' })).toEqual([]);
  expect(check({ agent: '/run/agent' }, DELIVER)).toEqual([]);
});
