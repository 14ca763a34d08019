/** Classification of SMTP replies about an address, and how they are quoted safely. */
import { describe, expect, it } from 'vitest';
import { blamesAddressOrMail, classifyStatus, quoteReply } from '../../../src/core/mail/smtp-status.ts';

describe('an SMTP reply about a recipient', () => {
  it.each([
    ['550 5.1.1 no such user', 'bounced'],
    ['5.1.1', 'bounced'],
    ['550 no such user', 'bounced'],
    ['550 5.1.10 RESOLVER.ADR.RecipientNotFound', 'bounced'],
    ['550 5.1.0 <ann@example.org>: Recipient address rejected: User unknown', 'bounced'],
    ['550 5.1.0 <b@example.org>: Sender address rejected: User unknown in virtual mailbox table', 'doubtful'],
    ['550-Verification failed for <b@example.org> 550-Unknown user 550 Sender verify failed', 'doubtful'],
    ['553 5.1.7 bad syntax', 'doubtful'],
    ['553 5.1.8 <b@example.org>... Domain of sender address b@example.org does not exist', 'doubtful'],
    ['550 relay not permitted', 'doubtful'],
    ['552 5.2.3 message too large', 'doubtful'],
    ['553 mailbox name not allowed', 'doubtful'],
    ['5.2.1', 'doubtful'],
    ['5.4.4', 'doubtful'],
    ['5.0.0', 'doubtful'],
    ['550 5.2.1 The user you are trying to contact is receiving mail at a rate that is too high', 'passing'],
    ['550 5.2.121 per hour limit', 'passing'],
    ['550 5.2.122 per hour limit', 'passing'],
    ['550 5.7.1 Daily SMTP relay limit exceeded for customer', 'passing'],
    ['550 5.1.8 Access denied, bad outbound sender', 'passing'],
    ['450 4.1.1 user unknown', 'passing'],
    ['5.2.2', 'doubtful'],
    ['552 mailbox full', 'doubtful'],
    ['552 5.3.4 too big', 'doubtful'],
    ['5.6.1', 'doubtful'],
    ['550 5.7.1 blocked by policy', 'doubtful'],
    ['554 5.7.1 relay access denied', 'doubtful'],
    ['550 5.1.90 daily limit for message recipients', 'passing'],
    ['550 5.4.5 Daily user sending limit exceeded', 'passing'],
    ['554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException', 'passing'],
    ['4.2.2', 'passing'],
    ['451 4.7.1 greylisted', 'passing'],
    ['451 later', 'passing'],
    ['2.1.5', 'passing'],
    ['', 'passing'],
    ['nonsense 9.9.9', 'passing'],
    ['192.0.2.5.1.1 is no code', 'passing'],
  ])('classifies the SMTP reply %j as %s', (answer, verdict) => {
    expect(classifyStatus(answer)).toBe(verdict);
  });

  it.each([
    [['5.0.0', 'smtp; 552 5.2.2 quota exceeded'], 'doubtful'],
    [['5.2.2', 'smtp; 550 5.1.1 no such user'], 'doubtful'],
    [['', '550 5.1.1 no such user'], 'bounced'],
    [['', '550 no such user'], 'bounced'],
  ])('extracts the first specific status code from the SMTP reply %j: %s', (texts, verdict) => {
    expect(classifyStatus(...texts)).toBe(verdict);
  });

  it.each([
    ['550 5.1.1 no such user', true],
    ['550 5.1.10 RESOLVER.ADR.RecipientNotFound', true],
    ['550 5.7.1 <ann@example.org>: User unknown', true],
    ['550 Requested action not taken: mailbox unavailable', true],
    ['550 Unrouteable address', true],
    ['552 5.2.2 over quota', true],
    ['552 5.3.4 too big', true],
    ['552 too much', true],
    ['554 5.6.0 invalid header', true],
    ['554 5.7.1 <ann@example.org>: Recipient address rejected: Access denied', false],
    ['554 5.7.1 <mailbox@example.org>: Relay access denied', false],
    ['550 relay not permitted', false],
    ['530 5.7.0 Authentication required', false],
    ['554 5.3.5 Local configuration error', false],
    ['553 5.1.8 <b@example.org>... Domain of sender address b@example.org does not exist', false],
    ['550 5.1.0 <b@example.org>: Sender address rejected: User unknown in virtual mailbox table', false],
  ])('decides whether the refusal %j blames the address or the mail: %s', (answer, isBlamed) => {
    expect(blamesAddressOrMail(answer)).toBe(isBlamed);
  });

  it('shortens a quoted SMTP reply to one line and removes its control characters', () => {
    expect(quoteReply('550\r\n  no\u001B[31m \u202Esuch user\t')).toBe('550 no [31m such user');
    expect(quoteReply('x'.repeat(10_000))).toHaveLength(302);
  });
});
