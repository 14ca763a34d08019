/**
 * A process that notifies owners, and kills itself with SIGKILL at one boundary of the journal or the outbox.
 *
 *   node patching-process.ts '{ "url": "/…/redis.sock", "place": "one", "smtp": "smtp://…", "dieAt": 7 }'
 *
 * If it survives, it prints the number of boundaries.
 */

import '../../../../../src/use-modules.ts';
import { smtpTransport } from '../../../../../src/core/mail/smtp-transport.ts';
import { saveCompiledCode } from '../../../../support/compile-cache.ts';
import { openTestBed } from '../../../../support/engine.ts';
import { look } from '../../support/patching.ts';
import { BOUNDARIES, FROM, type ProcessSettings, RUN, siteAt } from './patching-killed.ts';

saveCompiledCode();

const { url, place, smtp, dieAt } = JSON.parse(process.argv[2] ?? '{}') as ProcessSettings;

let passed = 0;
let begun = false;
const testBed = await openTestBed({ url });
const sink = smtpTransport({ url: smtp, from: FROM });
const living = await siteAt(place).process(testBed, {
  // A lease that ran out on a busy machine would add boundaries to the count.
  leaseMs: dieAt === undefined ? 600_000 : 1500,
  deliver: (mail, done) => sink.send(mail, done),
  deathAt: ({ script }) => {
    if (!begun || !BOUNDARIES.has(script)) return false;
    if (passed === dieAt) process.kill(process.pid, 'SIGKILL');
    passed += 1;
    return false;
  },
});
begun = true;
await look(living, { id: RUN });
console.log(passed);
sink.close();
await testBed.close();
