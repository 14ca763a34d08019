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

/** As `memoize`, but each result is kept only for as long as its argument exists, which must never change. */
export function memoizeWeakly<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const values = new WeakMap<Key, Value>();
  return (key) => {
    const known = values.get(key);
    if (known !== undefined) return known;
    const value = compute(key);
    values.set(key, value);
    return value;
  };
}
