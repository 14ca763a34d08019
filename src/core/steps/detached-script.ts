/**
 * Shell program that runs a command on a host independently of the connection that started it.
 *
 * It needs a POSIX shell, `flock` and `setsid`. The record of a command is a folder in `~/.nightshift/`:
 *
 *     lock       is held while the command runs; the kernel releases it in any case
 *     begun      identifies the try that started the command
 *     log, err   contain its output; `err` is used only if the streams are kept apart
 *     exit, pid  contain its exit code and the id of its session
 *     stopped    exists if the command was ended from outside
 *     stopping   exists until all its processes have been seen to end
 *     plain      is created first; without a try in `begun`, it means that the disk was too full to write that
 *     ended      dates the folder when the command has ended and its output is complete
 *     full       exists if the disk had no room for all output
 *     collected  exists if a long output has been read to its end
 *     settled    exists if the journal has the result
 *
 * New commands delete collected output and settled records after an hour, by when no repeated request is on its way any
 * more. They delete other records a month after their command has ended.
 *
 * A command may search the process list, and kill what it finds. So the program and its values arrive on standard input,
 * and the name of a record is an argument only of the `mkdir` and `rm` that create and delete its folder.
 *
 * It runs for every step on every host, so it uses commands that are built into the shell where it can.
 */
import { quoteArguments, shellQuote } from '../../common/text/shell-quote.ts';

/** Prefix of the first line. */
export const HELLO = 'nightshift ';
/**
 * Prefix of the last line on stderr when following a command, before its exit code or the reason why it has
 * none.
 */
export const ENDED = 'nightshift: ended ';

/** The line that stands in a stream where the host has not kept part of it. */
export const OMITTED = 'nightshift: part of the output is omitted here';
/** Follows the error output if the host could not write all of the output. */
export const DISK_FULL = 'nightshift: the disk is full, so part of the output is missing';

/** The command that runs a request, which it reads from its standard input. */
export const RUN_REQUEST: readonly string[] = ['sh', '-c', 'eval "$(cat)"'];

/** How long a host keeps the folders. */
export const KEPT_DAYS = 31;
/** Seconds that a command has to end after SIGTERM before it is killed, and then after SIGKILL. */
const TERM_WITHIN = 10;
const KILL_WITHIN = 5;

/** Output that leaves less room than this on the disk is cut short, in KiB. */
const MIN_FREE = 8192;
/** Output is copied in rounds of this many reads, of up to 1 KiB each. */
const READS = 256;
/** Seconds to wait for the rest of the output, which a process in the background may keep open for ever. */
const FLUSH_WITHIN = 5;
/** Output of more bytes than this is deleted soon after it has been read. */
const LONG_OUTPUT = 65_536;

/**
 * Copies its input to the file `$1`: the first `$half` bytes as they arrive, and the last `$half` at the end. It keeps
 * less if the disk is nearly full, and always reads everything, so that the command is never disturbed. It uses dd,
 * because head holds its output back. GNU dd may print a warning before its count, which reads "2+254 records in".
 * `$1.reader` names a process whose end makes it write the last part without waiting for the end of its input.
 */
const KEEP_OUTPUT = `
keep() {
  cd "$dir" || return
  [ "$dd" ] || exec cat >>"$1"
  last=$half
  while :; do
    reads=$(LC_ALL=C dd bs=1024 count=${READS} 2>&1 >>"$1") || { true >full; break; }
    reads=\${reads%% records in*}
    [ "$((\${reads##*[!0-9+]}))" -ge ${READS} ] || return
    set -- "$1" $(df -Pk . | tail -n 1)
    case $5 in ""|*[!0-9]*) ;; *)
      [ "$last" -le "$(($5 * 128))" ] || last=$(($5 * 128))
      [ "$5" -gt ${MIN_FREE} ] || break
    esac
    [ "$(wc -c <"$1")" -lt "$half" ] || break
  done
  { cat <&5 & echo $! >"$1.reader"; wait; rm -f "$1.reader"; } 5<&0 | tail -c "$last" >"$1.end"
  if [ "$(wc -c <"$1.end")" -ge "$last" ]; then printf "\\n${OMITTED}\\n" >>"$1"; fi
  cat "$1.end" >>"$1" || true >full
  rm -f "$1.end"
  cat >/dev/null
}`;

/** Reads the words of the request, and leaves the command in `$@`. */
const READ_REQUEST = `
act=$1 all=\${HOME:?}/.nightshift dir=\${HOME:?}/.nightshift/$2 try=$3 apart=$4 once=$5 limit=\${6%% *} settled=\${6#* }
shift 6`;

/**
 * Runs the command with the umask `$mask` and the input of file descriptor 5, and records its output and its end. Room
 * for the exit code is reserved first, because the command may fill the disk. The command's streams are set in a
 * subshell, or dash would write remarks such as "Killed" to them.
 *
 * Only the first process of the monitor holds the lock. It ends when both streams have been copied, and takes `give_up`
 * with it. If a process in the background keeps a stream open, `give_up` ends it instead, and the copying goes on.
 */
const MONITOR = `${READ_REQUEST}
exec <&5 5<&-
half=$((limit / 2))
${KEEP_OUTPUT}
echo "   " >"$dir/exit"
dd=
! command -v dd || dd=1
run() {
  exec 4>&1 >/dev/null 9>&-
  [ "$apart" ] || exec 3>&4
  (
    exec 5>"$dir/pid" >&3 2>&4 3>&- 4>&-
    umask "$mask"
    exec setsid sh -c 'echo $$ >&5; exec "$@" 5>&-' sh "$@"
  )
  echo $? 1<>"$dir/exit"
  exec 3>&- 4>&-
  give_up &
}
give_up() {
  sleep ${FLUSH_WITHIN}
  for stream in log err; do
    read -r reader <"$dir/$stream.reader" && kill "$reader" || continue
    for second in $(seq ${FLUSH_WITHIN}); do [ ! -e "$dir/$stream.end" ] || sleep 1; done
  done
  true >"$dir/ended"
  kill -KILL $$
}
if [ "$apart" ]; then
  { exec 3>&1 >/dev/null 9>&-; run "$@" | { exec 3>&-; keep err; }; } | { exec 9>&-; keep log; }
else
  run "$@" | { exec 9>&-; keep log; }
fi
true >"$dir/ended"
kill -KILL 0`;

/**
 * The words of `$request` are:
 *
 *     $1  the action
 *     $2  the name of the record
 *     $3  the try: its number, when the step first began, and when the try started
 *     $4  not empty to keep the streams apart
 *     $5  `once` if the command may be started only once since the step first began
 *     $6  the bytes of output to keep and, after a space, the settled records
 *     …   the command, or for `stop` the user who has to signal it through sudo
 *
 * The actions are:
 *
 * - `look` prints the state of the command.
 * - `follow` prints its output and how it ended.
 * - `begin` starts it and follows it. It starts nothing if this try was already started, if a later one has ended, or if
 *   another one is still running, which then counts as this one.
 * - `stop` ends all processes of its session, and their descendants. If the try has not arrived yet, `stop` records it as
 *   stopped, so that a request that is still on its way starts nothing.
 *
 * `$begun` is the try in the record, and `$try` is that of this request. Each consists of three words, so a function
 * that is called with `$begun $try` finds the first in `$1` to `$3` and the second in `$4` to `$6`. The functions are
 * explained here, because comments inside the script would be sent with every command:
 *
 *     inside      runs a program in the folder of the record
 *     finished    whether the record is complete, which spares `runs` a process
 *     runs        whether the command is running
 *     know        reads `$begun` from the record
 *     settle      marks the records that the request names as settled
 *     expire      deletes the records that the host no longer has to keep
 *     tidy        does both, and deletes collected output. A run searches for old records only with its first command
 *     start       hands the command to `MONITOR`, in a session of its own. An older setsid has no --fork, but forks if it
 *                 leads a session already. `&` would make the command ignore SIGINT
 *     same        whether both are the same try
 *     again       whether both are tries of the same step, which no operator has had repeated in between
 *     overtaken   whether the recorded try is later than the requested one
 *     join        records the running command as the requested try
 *     forestall   records a try that has not arrived yet as stopped
 *     copy        prints the file `$1` from byte `$2` on, and sets `$size`
 *     nap         waits for up to `$1` seconds, and sets `$over` as soon as the command has ended. BusyBox has no
 *                 flock -w, and may sleep only whole seconds
 *     members     sets `$found` to the processes of `$sessions` and their descendants. Each session takes two passes,
 *                 because a child that has left it can be listed before its parent
 *     await_end   exits the script if all of them end within `$1` seconds
 *     signal      sends them the signal `$1`, through sudo as the user `$2` if necessary
 *
 * `$fresh` spares `follow` its first look at a command that this request has just started.
 *
 * File descriptor 8 holds the lock on all records while one is created, and 9 holds the lock of the running command.
 */
const DETACHED = `
printf '${HELLO}'
eval "set -- $request"${READ_REQUEST}

unable() { echo "unable $*"; exit 0; }
inside() (cd "$dir" && exec "$@")
finished() { [ -e "$dir/ended" ] && { read -r code <"$dir/exit"; } 2>/dev/null && [ "$code" ]; }
runs() { [ -e "$dir/lock" ] && ! finished && ! flock -sn 7 7<"$dir/lock"; }
know() { begun=; { read -r begun <"$dir/begun"; } 2>/dev/null; }
writable() { { { [ -d "$all" ] || mkdir -p "$all"; } && true >>"$all/lock"; } 2>/dev/null; }

begin() {
  if runs; then
    same $begun $try || join $begun
    return
  fi
  if same $begun $try; then return; fi
  if again $begun $try; then
    [ -z "$once" ] || return
    if overtaken $begun $try; then echo overtaken; exit 0; fi
  fi
  tidy 2>/dev/null
  { { [ ! -e "$dir" ] || rm -rf "$dir"; } && mkdir "$dir" && true >"$dir/plain" >"$dir/log" >"$dir/lock"; } 2>/dev/null ||
    unable "$dir cannot be written"
  exec 9>"$dir/lock"
  flock 9
  { echo "$try" >"$dir/begun"; } 2>/dev/null || { : >"$dir/begun"; unable "$dir cannot be written; the disk may be full"; }
  if [ "$input" ]; then printf %s "$input" | start; else start </dev/null; fi
  exec 9>&-
  begun=$try fresh=1
}
settle() {
  own=$dir
  while [ $# -ge 3 ]; do
    dir=$all/$3
    know
    ! same $begun $1 $2 || runs || true >"$dir/settled"
    shift 3
  done
  dir=$own
}
expire() {
  expired=$(find "$all" -mindepth 1 -maxdepth 2 '(' -type d -mtime +${KEPT_DAYS} -o -name settled -mmin +60 ')')
  [ -z "$expired" ] || printf '%s\\n' "$expired" | (while read -r old; do
    dir=\${old%/settled}
    case $dir in "$all"/?*) runs || rm -rf "$dir" ;; esac
  done)
}
tidy() {
  set -f
  settle $settled
  set +f
  record=\${dir##*/}
  case $settled in *" \${record%%[%]2F*}%2F"*) ;; *) expire ;; esac
  for mark in "$all"/*/collected; do
    [ ! -e "$mark" ] || (
      cd "\${mark%/*}" && [ "$(find collected -mmin +60)" ] && true >log && exec rm -f err exit collected
    )
  done
}
start() {
  printf '{ mask=%s; set -- %s%s\\n}\\n' "$mask" "$request" ${shellQuote(MONITOR)} |
    { setsid --fork sh || setsid setsid sh; } >/dev/null 2>&1 8>&-
} 5<&0

same() { [ "$1 $2" = "$4 $5" ]; }
join() {
  if again $begun $try && overtaken $begun $try; then return; fi
  at=$3
  set -- $try
  { echo "$1 $2 \${at:-$3}" >"$dir/begun"; } 2>/dev/null
  know
}
again() { [ "$2" = "$5" ]; }
overtaken() { [ "$1" -gt "$4" ]; }

copy() {
  size=0
  [ ! -s "$1" ] || size=$(($(wc -c <"$1")))
  [ "$size" -le "$2" ] || tail -c "+$(($2 + 1))" <"$1" | head -c "$((size - $2))" || exit
}

nap() {
  flock -s -w "$1" -E 75 7 7<"$dir/lock"
  case $? in 0) over=1 ;; 75) ;; *) sleep "$1" || sleep 1; runs || over=1 ;; esac
}

follow() {
  out=0 err=0 over= naps='0.2 0.2 0.3 0.5 1'
  [ "$fresh" ] || runs || over=1
  while :; do
    copy "$dir/log" "$out"
    out=$size
    if [ -e "$dir/err" ]; then
      copy "$dir/err" "$err" >&2
      err=$size
    fi
    [ -z "$over" ] || break
    nap "\${naps%% *}" 2>/dev/null
    naps=\${naps#* }
  done
  [ ! -e "$dir/log.end" ] || printf '\\n${OMITTED}\\n'
  [ ! -e "$dir/err.end" ] || printf '\\n${OMITTED}\\n' >&2
  [ ! -e "$dir/full" ] || echo '${DISK_FULL}' >&2
  if [ -e "$dir/err" ] && [ $((out + err)) -gt ${LONG_OUTPUT} ]; then { true >"$dir/collected"; } 2>/dev/null; fi
  end=
  if [ -e "$dir/stopped" ]; then end=stopped; else { read -r end <"$dir/exit"; } 2>/dev/null; fi
  printf '\\n${ENDED}%s\\n' "\${end:-lost}" >&2
}

members() {
  found= passes=2
  while [ "$passes" -gt 0 ]; do
    passes=$((passes - 1))
    for stat in /proc/[0-9]*/stat; do
      { read -r line <"$stat"; } 2>/dev/null || continue
      set -- \${line%% *} \${line##*) }
      case "$2$found " in Z*|*" $1 "*) continue ;; esac
      case " $sessions " in *" $5 "*) ;; *)
        case "$found " in *" $3 "*) sessions="$sessions $5" passes=2 ;; *) continue ;; esac
      esac
      found="$found $1"
    done
  done
}
await_end() {
  until=$(($(date +%s) + $1))
  while [ "$(date +%s)" -lt "$until" ]; do
    members
    if [ -z "$found" ] && ! runs; then inside rm -f stopping; echo ended; exit 0; fi
    sleep 0.2 2>/dev/null || sleep 1
  done
}
signal() {
  kill "$1" $found
  for pid in $found; do kill -0 "$pid" || [ ! -d "/proc/$pid" ] || set -- "$1" "\${2:-root}"; done
  [ -z "$2" ] || sudo -n -u "$2" sh -c 'kill "$@"' sh "$1" $found
}
forestall() {
  if runs || same $begun $try; then return; fi
  if [ -z "$begun" ] && [ -e "$dir/plain" ]; then return; fi
  if again $begun $try && overtaken $begun $try; then return; fi
  { mkdir -p "$dir" && inside rm -f settled && true >>"$dir/log" >"$dir/stopped" && echo "$try" >"$dir/begun"; } 2>/dev/null
  again $begun $try || { echo none; exit 0; }
}
stop() {
  looks=25
  until [ -s "$dir/pid" ] || ! runs || [ "$looks" = 0 ]; do
    sleep 0.2 2>/dev/null || sleep 1
    looks=$((looks - 1))
  done
  if ! runs; then
    # The number of a session that has ended may be used again, so its processes are only reported.
    found=
    if [ -e "$dir/stopping" ]; then read -r sessions <"$dir/pid"; members; fi
    if [ "$found" ]; then echo runs; else echo ended; fi
    exit 0
  fi
  [ -s "$dir/pid" ] || { echo runs; exit 0; }
  inside touch stopped stopping
  read -r sessions <"$dir/pid"
  members
  signal -TERM "$1" 2>/dev/null
  await_end ${TERM_WITHIN}
  signal -KILL "$1" 2>/dev/null
  await_end ${KILL_WITHIN}
  inside rm -f stopped
  echo runs
}

for need in flock setsid; do command -v "$need" >/dev/null 2>&1 || unable "it has no $need"; done
fresh=
know
if [ "$act" = begin ]; then
  mask=$(umask)
  umask 077
  if writable; then
    exec 8>>"$all/lock"
    flock 8
    know
  fi
  begin
  exec 8>&-
fi
if [ "$act" = stop ] && [ "$try" ]; then
  umask 077
  if writable; then
    exec 8>>"$all/lock"
    flock 8
    know
    forestall
    exec 8>&-
  fi
fi
if [ -z "$begun" ]; then
  if [ -e "$dir/plain" ] || ! writable; then unable "$dir could not be written"; fi
  echo none
  exit 0
fi
case $act in
  look) if runs; then echo "runs $begun"; else echo "ended $begun"; fi ;;
  stop) stop "$1" ;;
  *) echo "follows $begun"; follow ;;
esac`;

/**
 * The standard input for `RUN_REQUEST`. It is in braces, so that none of it runs if it was cut short.
 *
 * @param words see `DETACHED`
 * @param input the standard input of the command
 */
export function formatRequest(words: readonly string[], input = ''): string {
  const request = shellQuote(quoteArguments(words));
  // If the login had exported one of these names, its value would reach the environment of the command.
  return `{ unset request input\nrequest=${request}\ninput=${shellQuote(input)}${DETACHED}\n}`;
}
