/** Turns the reasons that jobs record, which are fragments, into sentences. */

/** Reasons often begin with the name of a host or a program, which must keep its case. These words are not names. */
const FIRST_WORD =
  /^(?:after|all|an?|another|ask|cancelled|cannot|check|claimed|could|declined|disabled|drained|during|ended|every|exit|failed:?|find|fix|in|invalid|its?|kernel|killed|left|look|moving|network|new|no|none|not|nothing|only|outside|rebooted|requested|ring|several|some|somebody|step|stopped|the|there|these|this|timed|to|up|update|version|waiting|your) /;

export function asSentence(text: string): string {
  return beginSentence(endSentence(text));
}

/** One sentence for each clause. Like a single clause, the result has no capital of its own and no final full stop. */
export function joinClauses(...clauses: readonly (string | undefined)[]): string {
  const [first = '', ...rest] = clauses.filter((clause) => clause !== undefined && clause !== '');
  return rest.reduce<string>((all, clause = '') => `${endSentence(all)} ${beginSentence(clause)}`, first);
}

export function beginSentence(text: string): string {
  return text.replace(FIRST_WORD, capitalised);
}

/** A suggested command at the end gets no full stop, which would be copied with it. */
export function endSentence(text: string): string {
  const isComplete = text === '' || /[.?!…:]$|(?:^|: +)(?:nightshift|openstack) /.test(text);
  return isComplete ? text : `${text}.`;
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
