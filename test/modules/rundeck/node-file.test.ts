/** Rundeck's node files as inventories. */
import { expect, it } from 'vitest';
import readNodeFile from '../../../src/modules/rundeck/node-file.ts';

const read = (text: string) => readNodeFile({ inventory: 'site', file: 'resources', text });

it.each([
  'web01: { hostname: "192.0.2.1:2222", username: ops, osVersion: 22.10, tags: "prod, web" }',
  'web01:\r\n\u00A0\u00A0hostname:\u00A0ops@192.0.2.1:2222\r\n  osVersion: 22.10\r\n  tags: prod, web\r\n',
  '[{"nodename": "web01", "hostname": "ops@192.0.2.1:2222", "osVersion": "22.10", "tags": ["prod", "web"]}]',
  '<project><node name="web01" hostname="192.0.2.1:2222" username="ops" tags="prod,web"><attribute name="osVersion" value="22.10"/></node></project>',
])('reads the hosts from a Rundeck node file: %s', (text) => {
  expect(read(text)).toMatchObject([
    {
      name: 'web01',
      tags: ['prod', 'web'],
      vars: { osVersion: '22.10' },
      access: { address: '192.0.2.1', port: 2222, user: 'ops' },
    },
  ]);
});

it.each(['osFamily: windows', 'node-executor: WinRMPython', 'username: "${option.user}"'])(
  'marks a Rundeck node with %s as unusable',
  (attribute) => {
    expect(read(`a: { hostname: a, ${attribute} }`)).toMatchObject([{ unusable: expect.any(String) }]);
  },
);

it.each(['{"hosts": {"hostname": {}}}', 'host: { a: {} }', ''])(
  'does not treat %j as a Rundeck node file',
  (text) => {
    expect(read(text)).toBeUndefined();
  },
);

it.each([
  ['resources.yaml', 'web01: { nodename: shop, hostname: 192.0.2.1 }', 'web01'],
  ['resources.yaml', '- { nodename: shop, hostname: 192.0.2.1 }', 'shop'],
  ['resources.yaml', '{"web01": {"nodename": "shop", "hostname": "192.0.2.1"}}', 'web01'],
  ['resources.json', '{"web01": {"nodename": "shop", "hostname": "192.0.2.1"}}', 'shop'],
  ['resources.json', '{"web01": {"hostname": "192.0.2.1"}}', 'web01'],
  ['resources.json', '{"web01": {"nodename": null, "hostname": "192.0.2.1"}}', 'web01'],
])('names a node as Rundeck does if %s is %s', (file, text, name) => {
  expect(readNodeFile({ inventory: 'site', file, text })).toMatchObject([{ name, vars: { nodename: name } }]);
});

it('names the attributes for SSH that it does not use', () => {
  const used = 'ssh-keypath: /k, ssh-authentication: privateKey, ssh-connection-timeout: 5';

  expect(read(`a: { hostname: a, ${used}, bastion-host: gate, ssh-port: 2222 }`)).toMatchObject([
    { access: { caveat: expect.stringContaining('sets bastion-host and ssh-port, which') } },
  ]);
});

it('connects to the nodename of a node that has no hostname', () => {
  expect(read('web01: { nodename: shop }')).toMatchObject([{ name: 'web01', access: { address: 'shop' } }]);
});
