/** Turns the reasons that jobs record, which are fragments, into sentences. */

/**
 * A reason often begins with the name of a host, job, step or program, which must keep its case, and a stored reason
 * does not say whether it does. These words are not names. Add none: write a new text with its capital, or use `capitalised`.
 */
const FUNCTION_WORD =
  /^(?:after|all|an?|another|cannot|could|every|in|its?|no|nobody|none|not|nothing|of|only|outside|several|some|somebody|someone|that|the|there|these|they|this|to|too|up|your) /;
/** The other words with which stored errors, notes and rows begin. */
const WORD_OF_STORED_REASON =
  /^(?:cancelled|claimed|connecting|declined|disabled|drained|during|ended|exit|failed:?|invalid|kernel|killed|left|live|mail to|network|new|rebooted|reboots|requested|ring|sending|server group|servers|step|stopped|timed|version|waiting) /;

export function asSentence(text: string): string {
  return beginSentence(endSentence(text));
}

/** One sentence for each clause. Like a single clause, the result has no capital of its own and no final full stop. */
export function joinClauses(...clauses: readonly (string | undefined)[]): string {
  const [first = '', ...rest] = clauses.filter((clause) => clause !== undefined && clause !== '');
  return rest.reduce<string>((all, clause = '') => `${endSentence(all)} ${beginSentence(clause)}`, first);
}

/** Joins two accounts of one matter, without the sentences of the later one that the first has already. */
export function joinWithoutRepeats(first: string, later: string): string {
  const split = (text: string): string[] => text.split(/(?<=\.) /);
  const told = new Set(split(first).map(asSentence));
  const news = split(later).filter((sentence) => !told.has(asSentence(sentence)));
  return joinClauses(first, news.join(' '));
}

export function beginSentence(text: string): string {
  return FUNCTION_WORD.test(text) || WORD_OF_STORED_REASON.test(text) ? capitalised(text) : text;
}

/** A suggested command at the end gets no full stop, which would be copied with it. A quoted sentence has its own. */
export function endSentence(text: string): string {
  const isComplete = text === '' || /[.?!…:]$|[.?!]"$|(?:^|: +)(?:nightshift|openstack) /.test(text);
  return isComplete ? text : `${text}.`;
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
