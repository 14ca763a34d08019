/** Memoization: a function runs only once for the same arguments. */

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

/**
 * Keeps the result for the latest arguments, for as long as the first of them exists. Arguments are compared by identity,
 * so they must never change, and the function must use nothing else.
 */
export function memoizeLatest<Args extends readonly [object, ...unknown[]], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result {
  const latest = new WeakMap<object, { readonly args: Args; readonly result: Result }>();
  return (...args) => {
    const known = latest.get(args[0]);
    if (known?.args.length === args.length && known.args.every((arg, i) => Object.is(arg, args[i])))
      return known.result;
    const result = compute(...args);
    latest.set(args[0], { args, result });
    return result;
  };
}

/** Keeps one result, for arguments of any kind. */
export function rememberLast<Args extends unknown[], T>(compute: (...args: Args) => T): (...args: Args) => T {
  let last: { readonly args: Args; readonly result: T } | undefined;
  return (...args) => {
    if (last?.args.every((arg, i) => arg === args[i]) !== true) last = { args, result: compute(...args) };
    return last.result;
  };
}
