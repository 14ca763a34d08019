/** Bugs that would keep a daemon in trouble silent, or make it raise an alarm at a healthy site. */
import { mutantsOf } from '../mutant.ts';

const JUDGEMENT = 'test/core/health/judge-health.test.ts';
const WATCH = 'test/core/health/health-watch.test.ts';

export const HEALTH = [
  ...mutantsOf(
    'src/core/health/judge-health.ts',
    [JUDGEMENT],
    [
      ['one refused recipient counts as an outage', 'refused.size > 1', 'refused.size > 0'],
      ['greylisting counts as an outage', '!GREYLISTING.test(why)', 'true'],
      ['the relay makes the daemon unready', "fault.kind !== 'relay' &&", ''],
    ],
  ),
  ...mutantsOf(
    'src/core/health/health-watch.ts',
    [WATCH],
    [['every restart raises the alarm again', "if (isAnnounced) this.#alarm = 'earlier';", '']],
  ),
  ...mutantsOf(
    'src/core/mail/smtp-transport.ts',
    ['test/core/mail/smtp-transport.test.ts'],
    [
      [
        'a refusal for everybody blames each address',
        "!(error.command === 'DATA' ? blamesTransmittedMail(reply) : blamesAddressOrMail(reply))",
        'false',
      ],
    ],
  ),
];
