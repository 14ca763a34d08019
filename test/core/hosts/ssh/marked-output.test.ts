/** The markers around a command's output are found wherever the network splits the text. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MarkedOutput } from '../../../../src/core/hosts/ssh/marked-output.ts';

const text = fc.string({ unit: fc.constantFrom('a', '\n', '<', '</', '</c0f', '<c0ffee', '7>') });

it('keeps exactly the output of the command, however the text is split into chunks', async () => {
  const session = fc.record({ login: text, printed: text, logout: text, exit: fc.nat(255) });
  await fc.assert(
    fc.property(session, fc.integer({ min: 1, max: 40 }), ({ login, printed, logout, exit }, size) => {
      const whole = `${login}<c0ffee stdout>${printed}</c0ffee ${exit}>${logout}`;
      const output = new MarkedOutput('c0ffee', 'stdout', () => {});

      for (let at = 0; at < whole.length; at += size) output.push(whole.slice(at, at + size));

      expect([output.end(), output.exit]).toEqual([printed, exit]);
    }),
  );
});
