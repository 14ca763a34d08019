/** Converts the records of mails: those to owners, and those from the vendor of AI Factory. */

import type { Json } from '../../../core/engine/job.ts';
import type { AskedServer, ProblemList } from '../../../modules/openstack/owners/linked-mail.ts';
import { rewriteRows, type StoredData } from '../../stored-data.ts';

/** Up to 0.7.0, a group had only the names of its servers, and a text did not say which findings it is about. */
type StoredProblems = {
  readonly texts: readonly string[];
  readonly findings?: ProblemList['findings'];
  readonly groups: readonly {
    readonly servers?: readonly string[];
    readonly ids?: readonly string[];
    readonly texts: readonly number[];
  }[];
};

type Asked = Pick<AskedServer, 'id' | 'name' | 'findings'>;

type StoredMail = {
  readonly question?: { readonly servers: readonly Asked[]; readonly problems?: StoredProblems };
};

export async function convertMails(data: StoredData): Promise<void> {
  await rewriteRows(data, 'linked-mails', convertLinkedMail);
  await rewriteRows(data, 'announcements-to-pass-on', convertVendorMail);
}

export function convertLinkedMail(mail: StoredMail): StoredMail {
  const { question } = mail;
  if (question?.problems === undefined) return mail;
  return {
    ...mail,
    question: { ...question, problems: convertProblems(question.problems, question.servers) },
  };
}

/** A text without findings of its own stays true for as long as all findings of its server are open. */
function convertProblems(stored: StoredProblems, servers: readonly Asked[]): ProblemList {
  if (stored.findings !== undefined) {
    const groups = stored.groups.map(({ ids = [], texts }) => ({ ids, texts }));
    return { texts: stored.texts, findings: stored.findings, groups };
  }
  const textsByName = new Map(
    stored.groups
      .toReversed()
      .flatMap(({ servers: names = [], texts }) => names.map((name) => [name, texts])),
  );
  const alike = Map.groupBy(
    servers.filter(({ name }) => textsByName.has(name)),
    ({ name, findings }) => JSON.stringify([textsByName.get(name), findings]),
  );
  const texts: string[] = [];
  const findings: (readonly string[])[] = [];
  const groups = Array.from(alike.values(), (group) => {
    const { name, findings: ids = [] } = group[0]!;
    const positions = textsByName.get(name)!.map((index) => {
      findings.push(ids);
      return texts.push(stored.texts[index]!) - 1;
    });
    return { ids: group.map(({ id }) => id), texts: positions };
  });
  return { texts, findings, groups };
}

/** Nothing reads `releases`, which was written for the daemons of earlier releases. */
export function convertVendorMail(mail: Readonly<Record<string, Json>>): Json {
  return { ...mail, releases: undefined };
}
