/** The mail relay of a site: a real SMTP server that can be down, refuse all mail before or after its text, or not know an address. */
import { simpleParser } from 'mailparser';
import { reply, startSmtp } from '../../../support/smtp.ts';

export interface DeliveredMail {
  readonly at: number;
  readonly to: string;
  readonly subject: string;
  readonly text: string;
  readonly messageId?: string | undefined;
}

/** Exchange Online keeps sent mail in the mailbox of the sender. */
const MAILBOX_FULL =
  '5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException.MapiExceptionShutoffQuotaExceeded';

export async function openRelay(trace: (line: string) => void) {
  const mails: DeliveredMail[] = [];
  const unknownAddresses = new Set<string>();
  const faults = new Set<'down' | 'refuses' | 'mailbox full'>();
  /** When a mail was turned away because of a fault. */
  const failures: number[] = [];
  const fail = (code: number, text: string): Error => {
    failures.push(Date.now());
    return reply(code, text);
  };
  const smtp = await startSmtp({
    disabledCommands: ['STARTTLS'],
    onMailFrom: (_address, _session, done) =>
      done(faults.has('down') ? fail(421, '4.3.2 Service not available') : undefined),
    onRcptTo({ address }, _session, done) {
      if (faults.has('refuses')) return done(fail(554, `5.7.1 <${address}>: Relay access denied`));
      if (unknownAddresses.has(address)) return done(reply(550, `5.1.1 <${address}>: User unknown`));
      done();
    },
    onData(stream, { envelope }, done) {
      simpleParser(stream, { skipHtmlToText: true, skipTextToHtml: true }, (error, mail) => {
        if (error) return done(error);
        if (faults.has('mailbox full')) return done(fail(554, MAILBOX_FULL));
        const { subject = '', text = '', messageId } = mail;
        for (const { address: to } of envelope.rcptTo)
          mails.push({ at: Date.now(), to, subject, text, messageId });
        trace(
          `mail to ${envelope.rcptTo.map(({ address }) => address).join()}: ${subject}\n${text.trimEnd()}`,
        );
        done();
      });
    },
  });
  return { port: smtp.port, mails, faults, failures, unknownAddresses, close: () => smtp.close() };
}
