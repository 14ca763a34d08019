/** Memoization: a function of one argument runs once for each argument. */

/** Objects are compared by identity. Every result is kept for as long as the returned function lives. */
export function memoize<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const known = new Map<Key, Result>();
  return (key) => {
    const result = known.get(key);
    if (result !== undefined || known.has(key)) return result as Result;
    const computed = compute(key);
    known.set(key, computed);
    return computed;
  };
}
