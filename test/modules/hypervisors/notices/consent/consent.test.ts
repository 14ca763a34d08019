/** Consent of owners: when they are asked and reminded, in which mails, and what counts as an answer. */

import { describe, expect, it } from 'vitest';
import { toIso } from '../../../../../src/common/time/instant.ts';
import {
  type Answer,
  type ConsentStatus,
  findAnswer,
  judgeConsent,
} from '../../../../../src/modules/hypervisors/notices/consent/consent.ts';
import {
  findEarliestStop,
  findMailsToSend,
  type OpenQuestion,
  remindAt,
} from '../../../../../src/modules/hypervisors/notices/consent/consent-mails.ts';
import type { TrackedNotice } from '../../../../../src/modules/hypervisors/notices/notice-delivery.ts';
import type { LastMail } from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import type { ConsentRequest } from '../../../../../src/modules/openstack/owners/linked-mail.ts';

const AT = '2026-11-24T23:00:00.000Z';
const ALICE = { email: 'alice@alpha.example', name: 'alice', by: 'user' } as const;
const BOB = { email: 'bob@beta.example', by: 'user' } as const;
const YES: Answer = { kind: 'yes', by: 'owner', why: 'its owner agrees' };
const NO: Answer = {
  kind: 'no',
  by: 'operator',
  why: 'kim recorded that its owner does not agree to a restart: no',
};

const QUESTION: ConsentRequest = {
  run: 'r1',
  hypervisor: 'hv1',
  need: 'a kernel',
  why: 'virtual GPU',
  name: 'gpu-a',
  cause: 'device',
  outlook: null,
  at: Date.parse(AT),
  deadline: Date.parse('2026-12-08T23:00:00.000Z'),
  remindAt: Date.parse('2026-12-04T07:00:00.000Z'),
  noticeHours: 48,
};
const TOLD: TrackedNotice = {
  email: ALICE.email,
  by: 'user',
  at: Date.parse(AT),
  run: 'r1',
  delivery: { kind: 'delivered', at: Date.parse(AT) },
};

type Wish = Omit<Partial<OpenQuestion>, 'question'> & { question?: Partial<ConsentRequest> };

function open(id: string, { question, ...more }: Wish = {}): OpenQuestion {
  return {
    server: { id, name: id, projectId: 'alpha' },
    question: { ...QUESTION, ...question },
    owner: ALICE,
    notice: undefined,
    answer: undefined,
    ...more,
  };
}

/** `alice@alpha.example: asked a b, reminded c`. */
function asking(
  questions: readonly OpenQuestion[],
  at: string,
  { mails = {}, gatherMinutes = 10 }: { mails?: Record<string, LastMail>; gatherMinutes?: number } = {},
) {
  const now = new Date(at);
  const { digests, unowned } = findMailsToSend(questions, {
    now: now.getTime(),
    mails,
    gatherMs: gatherMinutes * 60_000,
  });
  const ids = (all: readonly OpenQuestion[]) => all.map(({ server }) => server.id).join(' ');
  return [
    ...digests.map(
      ({ owner, asked, reminded }) => `${owner.email}: asked ${ids(asked)}, reminded ${ids(reminded)}`,
    ),
    ...(unowned.length === 0 ? [] : [`nobody: ${ids(unowned)}`]),
  ];
}

describe("a request for the owner's consent", () => {
  it('delays a consent request briefly, and then sends all pending requests for that owner together', () => {
    const young = open('b', {
      question: { run: 'r2', hypervisor: 'hv2', at: Date.parse('2026-11-24T23:09:59.000Z') },
    });

    expect(asking([open('a'), young], '2026-11-24T23:09:59Z')).toEqual([]);
    expect(asking([open('a'), young], '2026-11-24T23:10:00Z')).toEqual([
      'alice@alpha.example: asked a b, reminded ',
    ]);
  });

  it('groups consent requests by owner, even if the email address is written differently', () => {
    const same = open('b', { owner: { ...ALICE, email: 'Alice@Alpha.example' } });

    expect(asking([open('a'), same, open('c', { owner: BOB })], '2026-11-25T00:00:00Z')).toEqual([
      'alice@alpha.example: asked a b, reminded ',
      'bob@beta.example: asked c, reminded ',
    ]);
  });

  it('delays a consent request until a day after any earlier email to that owner', () => {
    const mails = { [ALICE.email]: { at: Date.parse('2026-11-24T12:00:00Z'), run: 'another' } };

    expect(asking([open('a')], '2026-11-25T11:59:59Z', { mails })).toEqual([]);
    expect(asking([open('a')], '2026-11-25T12:00:00Z', { mails })).toHaveLength(1);
  });

  it.each<[string, Wish, string[]]>([
    [
      'asks even an owner who has already agreed, because a notice is always required',
      { answer: YES },
      ['a'],
    ],
    ['does not ask an owner who has already refused', { answer: NO }, []],
    ['does not ask an owner twice', { notice: TOLD }, []],
  ])('decides whether to ask an owner for consent to stop a server (%s)', (_, more, asked) => {
    const said = asking([open('a', more)], '2026-11-25T00:00:00Z');
    expect(said).toEqual(asked.map((id) => `alice@alpha.example: asked ${id}, reminded `));
  });

  it('reports a consent request immediately if the server has no known owner', () => {
    expect(asking([open('a', { owner: undefined })], AT)).toEqual(['nobody: a']);
    expect(
      asking(
        [
          open('a', {
            owner: undefined,
            notice: { ...TOLD, email: null, by: null, delivery: { kind: 'no-owner' } },
          }),
        ],
        AT,
      ),
    ).toEqual([]);
  });
});

describe('a reminder', () => {
  const told = (more: Wish = {}) => open('a', { notice: TOLD, ...more });
  const DUE = '2026-12-04T07:00:00Z';

  it.each<[string, OpenQuestion, string, boolean]>([
    ['does not send a reminder before it is due', told(), '2026-12-04T06:59:59Z', false],
    ['sends a reminder when a third of the time is left', told(), DUE, true],
    [
      'sends a reminder only once',
      told({ notice: { ...TOLD, remindedAt: Date.parse(DUE) } }),
      '2026-12-06T07:00:00Z',
      false,
    ],
    ['does not remind an owner who has agreed', told({ answer: YES }), DUE, false],
    ['does not remind an owner who has refused', told({ answer: NO }), DUE, false],
    ['does not send a reminder after the deadline', told(), '2026-12-08T23:00:00Z', false],
    [
      'does not send a reminder if reminders are turned off',
      told({ question: { remindAt: null } }),
      DUE,
      false,
    ],
    [
      'does not send a reminder if the owner is unknown',
      told({ notice: { ...TOLD, email: null, by: null, delivery: { kind: 'no-owner' } } }),
      DUE,
      false,
    ],
  ])('decides whether to remind an owner of a request to stop a server (%s)', (_, question, at, isSent) => {
    expect(asking([question], at)).toEqual(isSent ? ['alice@alpha.example: asked , reminded a'] : []);
  });

  it('combines pending reminders and a new consent request in one email', () => {
    const fresh = open('b', { question: { hypervisor: 'hv2', at: Date.parse(DUE) } });

    expect(asking([told(), fresh], DUE)).toEqual(['alice@alpha.example: asked b, reminded a']);
  });

  it('reminds an owner of a consent request when a third of the time is left, or at the configured time', () => {
    const deadline = Date.parse('2026-12-08T23:00:00Z');

    expect(remindAt(deadline, { deadlineDays: 6 })).toEqual(Date.parse('2026-12-06T23:00:00Z'));
    expect(remindAt(deadline, { deadlineDays: 6, reminderDays: 1 })).toEqual(
      Date.parse('2026-12-07T23:00:00Z'),
    );
    expect(remindAt(deadline, { deadlineDays: 6, reminderDays: 0 })).toBeNull();
  });
});

it('the consent email states that nothing happens until the notice period of its newest request has passed', () => {
  const reminded = [open('a', { notice: TOLD })];
  const asked = [open('b', { question: { noticeHours: 24 } })];

  expect(findEarliestStop({ asked, reminded: [] }, Date.parse('2026-11-25T00:00:00Z'))).toEqual(
    Date.parse('2026-11-26T00:00:00Z'),
  );
  expect(findEarliestStop({ asked, reminded }, Date.parse('2026-11-25T00:00:00Z'))).toEqual(
    Date.parse('2026-11-26T23:00:00Z'),
  );
  expect(findEarliestStop({ asked: [], reminded }, Date.parse(DEC_4))).toEqual(Date.parse(DEC_4));
});

const DEC_4 = '2026-12-04T07:00:00.000Z';

describe("an owner's answer", () => {
  const noted = (answer: 'yes' | 'no') => ({ answer, by: 'kim', why: 'on the phone' });

  it.each<[string, string | undefined, 'yes' | 'no' | undefined, string | undefined]>([
    ['finds no answer if nobody has replied', undefined, undefined, undefined],
    ['reads consent that is set on the server itself', 'stop', undefined, 'yes by owner'],
    [
      'prefers consent on the server itself to an answer that an operator recorded',
      'stop',
      'no',
      'yes by owner',
    ],
    ['uses the answer that an operator recorded', undefined, 'yes', 'yes by operator'],
    ['uses a refusal that an operator recorded', undefined, 'no', 'no by operator'],
    ['uses the recorded answer of an owner who wants to be asked', 'ask', 'no', 'no by operator'],
    [
      'ignores a recorded answer if the preference on the server has changed since',
      'never',
      'yes',
      undefined,
    ],
  ])("determines an owner's answer to a request to stop a server (%s)", (_, wish, said, expected) => {
    const metadata: Record<string, string> = wish === undefined ? {} : { 'nightshift:drain': wish };
    const answer = findAnswer({ metadata }, said && noted(said));
    expect(answer && `${answer.kind} by ${answer.by}`).toBe(expected);
  });

  it.each<[string, Parameters<typeof judgeConsent>[0], string, ConsentStatus['kind']]>([
    [
      'keeps waiting while the owner has not answered',
      { answer: undefined, notice: TOLD, refusal: undefined },
      DEC_4,
      'open',
    ],
    [
      'acts on consent once the notice period has passed',
      { answer: YES, notice: TOLD, refusal: undefined },
      DEC_4,
      'agreed',
    ],
    ...(['sending', 'undelivered'] as const).map(
      (kind): [string, Parameters<typeof judgeConsent>[0], string, 'open'] => [
        `does not act on consent while the notice is ${kind}`,
        { answer: YES, notice: { ...TOLD, delivery: { kind } }, refusal: undefined },
        toIso(QUESTION.deadline),
        'open',
      ],
    ),
    [
      'does not act on consent before the notice period has passed',
      { answer: YES, notice: TOLD, refusal: undefined },
      '2026-11-26T22:59:59Z',
      'open',
    ],
    [
      'does not act on consent before the owner has been notified',
      { answer: YES, notice: undefined, refusal: undefined },
      DEC_4,
      'open',
    ],
    [
      'does not act on consent before the time that the owner chose',
      { answer: { ...YES, from: QUESTION.deadline }, notice: TOLD, refusal: undefined },
      DEC_4,
      'open',
    ],
    ['acts on a refusal immediately', { answer: NO, notice: undefined, refusal: undefined }, AT, 'refused'],
    [
      'accepts an answer that was given to another run',
      { answer: undefined, notice: undefined, refusal: { why: 'no', at: Date.parse(AT) } },
      AT,
      'refused',
    ],
    [
      "prefers the owner's newer consent to an earlier refusal",
      { answer: YES, notice: TOLD, refusal: { why: 'no', at: Date.parse(AT) } },
      DEC_4,
      'agreed',
    ],
  ])('determines the status of a request to stop a server (%s)', (_, known, at, is) => {
    expect(judgeConsent(known, { now: Date.parse(at), noticeHours: 48 }).kind).toBe(is);
  });
});
