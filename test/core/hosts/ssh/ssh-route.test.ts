/** The SSH route to a host: its address, user, port and jump hosts. */
import { expect, it } from 'vitest';
import { routeTo, unusedAddresses } from '../../../../src/core/hosts/ssh/ssh-route.ts';

it.each([
  ['none', []],
  ['a, kim@b:2222', ['ops a 22', 'kim b 2222']],
  ['ssh://kim@a:2222/', ['kim a 2222']],
  ['kim@site.example@a', ['kim@site.example a 22']],
  ['2001:db8::1,[2001:db8::2]:2222', ['ops 2001:db8::1 22', 'ops 2001:db8::2 2222']],
  ['a,hv01,b', ['ops a 22']],
])('with the jump host setting %s, the connection to the host hv01 goes through %j', (jump, hops) => {
  const { jumps } = routeTo('hv01', { user: 'ops', jump });

  expect(jumps.map(({ user, host, port }) => `${user} ${host} ${port}`)).toEqual(hops);
});

it.each(['a,', 'a b', 'a:0', 'a:ssh', '@a', 'ssh -W %h:%p a', 'https://a'])(
  'rejects the invalid jump host %s',
  (jump) => {
    expect(() => routeTo('hv01', { user: 'ops', jump })).toThrow('is not a valid address');
  },
);

it('reads the user and port from an entry in ssh.addresses', () => {
  const { to } = routeTo('hv01', { user: 'ops', addresses: { hv01: 'root@192.0.2.1:2222' } });

  expect(to).toEqual({ name: 'hv01', user: 'root', host: '192.0.2.1', port: 2222 });
});

it('does not use an ssh.addresses entry that matches only the short host name, and explains why it was not used', () => {
  const addresses = { hv01: '192.0.2.1', 'hv02.a.example': '192.0.2.2', manager: '192.0.2.3' };
  const hint =
    'The entry hv01 in ssh.addresses is not used for hv01.a.example, because the names must match exactly.';

  expect(routeTo('hv01.a.example', { user: 'ops', addresses }).to).toMatchObject({
    host: 'hv01.a.example',
    hint,
  });
  expect(unusedAddresses(addresses, ['hv01.a.example', 'hv02.a.example', 'hv02.b.example'])).toEqual([hint]);
});
