/** Lets checkers judge the sentence about closed findings server by server. */

/** Replaces the sentence with lines such as `- web, CVE-1: fixed, thank you.` A clause that it cannot read stays. */
export function withLinePerClosure(mail: string): string {
  return mail.replace(/^We have closed our requests about (.*)\.$/m, (_, clauses: string) =>
    clauses
      .split('; ')
      .flatMap((clause) => {
        const [, findings, servers, outcome] = /^(.+) on (.+) \((.+)\)$/.exec(clause) ?? [];
        return servers?.split(/, | and /).map((server) => `- ${server}, ${findings}: ${outcome}.`) ?? clause;
      })
      .join('\n'),
  );
}
