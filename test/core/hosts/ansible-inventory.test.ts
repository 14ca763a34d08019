/** The connection settings of an Ansible inventory are used, or else named. */
import { expect, it } from 'vitest';
import type { SiteRoutes } from '../../../src/core/hosts/ansible-access.ts';
import { hostsOfAnsible } from '../../../src/core/hosts/ansible-inventory.ts';

function hostWith(vars: object, site?: SiteRoutes) {
  return hostsOfAnsible('lab', { web: { hosts: ['web1'] }, _meta: { hostvars: { web1: vars } } }, site)[0]!;
}
const flags = (ansible_ssh_common_args: unknown) => ({ ansible_ssh_common_args });
const proxy = (command: string) => flags(`-o ProxyCommand="${command}"`);

it.each([
  [flags('-J\u00a0gate'), 'gate'],
  [flags('-o ProxyCommand=none'), 'none'],
  [flags('-o StrictHostKeyChecking=no -o ControlPersist=60s -o ForwardAgent=no -C'), undefined],
  [flags(null), undefined],
  [proxy('ssh -W %h:%p -q ops@gate.example.org'), 'ops@gate.example.org'],
  [proxy('/usr/bin/ssh gate -l ops -p 2200 -qW [%h]:%p'), 'ops@gate:2200'],
  [proxy('ssh -J outer -W %h:%p 2001:db8::1'), 'outer,[2001:db8::1]'],
  [proxy("ssh -o ProxyCommand='ssh -W %h:%p outer' -W %h:%p inner"), 'outer,inner'],
  [proxy("ssh gate 'nc -w 600 %h %p'"), 'gate'],
  [proxy('ssh gate nc -q0 %h %p'), 'gate'],
])('finds the jump host in %j', (vars, jump) => {
  const { access, unusable } = hostWith(vars);

  expect([access.jump, access.caveat, unusable]).toEqual([jump, undefined, undefined]);
});

it.each([
  [flags('-F ssh.cfg'), 'the file after -F'],
  [flags('-o CertificateFile=cert.pub -A'), 'CertificateFile and -A'],
  [proxy('ssh -i gate.pem -W %h:%p gate'), 'a key for the jump host'],
  [{ ansible_ssh_private_key_file: '{{ keys }}/id' }, 'ansible_ssh_private_key_file'],
  [{ Ansible_Port: 2222 }, 'Ansible_Port'],
  [{ ansible_ssh_executable: 'tsh' }, 'ansible_ssh_executable'],
])('names what it does not use of %j', (vars, name) => {
  expect(hostWith(vars).access.caveat).toContain(`The inventory sets ${name}, which`);
  expect(hostWith(vars).unusable).toBeUndefined();
});

it.each([
  [proxy('sshpass -p hunter22 ssh -W %h:%p gate'), 'ProxyCommand'],
  [proxy('ssh -W other:22 gate'), 'ProxyCommand'],
  [proxy('ssh -W %h:%p $USER@gate'), 'ProxyCommand'],
  [flags('-o "ProxyJump=gate'), 'unclosed quote'],
  [flags('–J gate'), 'no option'],
  [flags(['-J', 'gate']), 'not a single value'],
  [{ ansible_ssh_args: '-J {{ gate }}' }, 'ansible_ssh_args contains a Jinja expression'],
  [{ ansible_host: 'a', ansible_ssh_host: { __ansible_vault: '…' } }, 'ansible_ssh_host is encrypted'],
])('skips a host whose way is unknown, unless the site has its address: %j', (vars, why) => {
  expect(hostWith(vars).unusable).toContain(why);
  expect(hostWith(vars).unusable).not.toContain('hunter22');
  expect(hostWith(vars, { addresses: { web1: '192.0.2.1' } }).unusable).toBeUndefined();
});

it("leaves another ProxyCommand and the file after -F to the site's own file for OpenSSH", () => {
  const host = hostWith(flags('-F ssh.cfg -o ProxyCommand="nc -x socks %h %p"'), { config: 'ssh.cfg' });

  expect([host.unusable, host.access.jump, host.access.caveat]).toEqual([undefined, undefined, undefined]);
});
