/** Measures for how long some work keeps timers from firing, such as the one that renews leases. */

/** Returns the function that ends the measurement. It gives CPU time of this thread, which other processes do not affect. */
export function watchLongestBlock(): () => number {
  let longestMs = 0;
  let timeOfLastFailure = process.threadCpuUsage();
  function endTurn(): void {
    const { user, system } = process.threadCpuUsage(timeOfLastFailure);
    longestMs = Math.max(longestMs, (user + system) / 1000);
    timeOfLastFailure = process.threadCpuUsage();
  }
  const timer = setInterval(endTurn, 5).unref();
  return () => {
    clearInterval(timer);
    endTurn();
    return longestMs;
  };
}
