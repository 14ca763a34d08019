/** Verifies the DKIM signatures and the ARC chain of a mail with mailauth. */
import { Resolver } from 'node:dns/promises';
import type { DKIMResult } from 'mailauth';
import { messageOf } from '../../../../common/errors.ts';
import type { MimePart } from '../../../../core/mail/mime.ts';
import type { MailProof } from '../../announcements/announcement-mail.ts';

/** Returns records in the form of `node:dns`. Throws with the `code` ENOTFOUND if the name does not exist. */
export type DnsAnswers = (name: string, type: string) => Promise<string[][] | string[]>;

type DkimAndArc = Pick<MailProof, 'dkim' | 'arc' | 'arcSealer'>;

const DNS_MS = 3000;
/** For all DNS queries of one mail, since its sender may run slow name servers on purpose. */
const MOST_DNS_MS = 10_000;
const MOST_SIGNATURES = 10;
const NOTHING: DkimAndArc = { dkim: [], arc: 'none' };

/** Queries DNS only if there is something to check. If a check fails to run, the result is `none` with the reason. */
export async function readDkim(
  { raw, fields }: MimePart,
  resolve: DnsAnswers = systemDns(),
): Promise<DkimAndArc> {
  const count = (fields.get('dkim-signature') ?? []).length;
  if ((count === 0 && !fields.has('arc-seal')) || count > MOST_SIGNATURES) return NOTHING;
  try {
    const { authenticate } = await import('mailauth');
    const { dkim, arc } = await authenticate(Buffer.from(raw, 'latin1'), {
      resolver: withTimeLimit(resolve),
      rejectRsaSha1: true,
      disableDmarc: true,
      disableBimi: true,
      mta: 'nightshift.invalid',
    });
    const sealer = arc === false || arc.signature === false ? undefined : arc.signature?.signingDomain;
    return {
      dkim: dkim.results.flatMap((result) => resultOf(result)),
      arc: arc === false ? 'none' : verdictOf(arc.status.result),
      ...(sealer !== undefined && { arcSealer: sealer }),
    };
  } catch (error) {
    return {
      dkim: [{ domain: 'unknown', result: 'none', why: `the check failed: ${messageOf(error)}` }],
      arc: 'none',
    };
  }
}

function resultOf(result: DKIMResult): DkimAndArc['dkim'][number][] {
  const { signingDomain: domain, status } = result;
  if (domain === undefined) return [];
  const why = status.comment;
  // Anybody can append text after the signed part (RFC 6376, 8.2).
  if (status.result === 'pass' && result.canonBodyLengthLimited)
    return [{ domain, result: 'fail', why: 'the signature covers only part of the text' }];
  return [
    {
      domain,
      result: verdictOf(status.result),
      ...(status.result !== 'pass' && why !== undefined && { why }),
    },
  ];
}

/** mailauth reports a changed text as `neutral`. A DNS error proves nothing. */
function verdictOf(result: string): 'pass' | 'fail' | 'none' {
  if (result === 'pass') return 'pass';
  return ['fail', 'neutral', 'permerror', 'policy'].includes(result) ? 'fail' : 'none';
}

function withTimeLimit(resolve: DnsAnswers): DnsAnswers {
  const until = Date.now() + MOST_DNS_MS;
  return async (name, type) => {
    if (Date.now() < until) return resolve(name, type);
    throw Object.assign(new Error('the DNS lookup of the DKIM keys timed out'), { code: 'ETIMEOUT' });
  };
}

function systemDns(): DnsAnswers {
  const resolver = new Resolver({ timeout: DNS_MS, tries: 1 });
  return async (name, type) =>
    type === 'TXT' ? await resolver.resolveTxt(name) : await resolver.resolve4(name);
}
