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
 *     plain      exists if the disk was too full to write `begun`
 *     full       exists if the disk had no room for all output
 *     collected  exists if a long output has been read to its end
 *     settled    exists if the journal has the result
 *
 * Each new command deletes collected output and settled records after an hour, by when no repeated request is on its way
 * any more. It deletes other records after a month.
 *
 * It runs for every step on every host, so it uses commands that are built into the shell where it can.
 */

/** Prefix of the first line. */
export const HELLO = 'nightshift ';
/**
 * Prefix of the last line on stderr when following a command, before its exit code or the reason why it has
 * none.
 */
export const ENDED = 'nightshift: ended ';

/** Last line of the input, by which the host knows that it has received all of it. */
export const END_OF_INPUT = '# nightshift: end of input';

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
 */
const KEEP_OUTPUT = `
keep() {
  last=$half
  while :; do
    reads=$(LC_ALL=C dd bs=1024 count=${READS} 2>&1 >>"$1") || { true >"$dir/full"; break; }
    reads=\${reads%% records in*}
    [ "$((\${reads##*[!0-9+]}))" -ge ${READS} ] || return
    set -- "$1" $(df -Pk "$dir" | tail -n 1)
    case $5 in ""|*[!0-9]*) ;; *)
      [ "$last" -le "$(($5 * 128))" ] || last=$(($5 * 128))
      [ "$5" -gt ${MIN_FREE} ] || break
    esac
    [ "$(wc -c <"$1")" -lt "$half" ] || break
  done
  tail -c "$last" >"$1.end"
  cat >/dev/null
  if [ "$(wc -c <"$1.end")" -ge "$last" ]; then printf "\\nnightshift: part of the output is omitted here\\n" >>"$1"; fi
  cat "$1.end" >>"$1" || true >"$dir/full"
  rm -f "$1.end"
}`;

/**
 * `$1` the folder, `$2` the umask, `$3` not empty if the streams are kept apart, `$4` the bytes of output to keep, the
 * rest is the command. Room for the exit code is reserved first, because the command may fill the disk.
 */
const RUNNER = `
dir=$1 mask=$2 apart=$3 half=$(($4 / 2))
shift 4
${KEEP_OUTPUT}
echo "   " >"$dir/exit"
to=
if command -v dd && mkfifo "$dir/log.pipe" "$dir/err.pipe"; then
  to=.pipe
  exec 7>"$dir/copying"
  flock 7
  for stream in log \${apart:+err}; do
    true >>"$dir/$stream"
    (exec 9>&- <"$dir/$stream.pipe"; keep "$dir/$stream") &
  done
  exec 7>&-
fi
exec 3>"$dir/log$to"
if [ "$apart" ]; then exec 4>"$dir/err$to"; else exec 4>&3; fi
umask "$mask"
setsid sh -c "echo \\$\\$ >\\"\\$1\\"; shift; exec \\"\\$@\\"" sh "$dir/pid" "$@" >&3 2>&4 3>&- 4>&- 9>&-
code=$?
exec 3>&- 4>&-
if [ "$to" ]; then
  exec 7<"$dir/copying"
  flock -s -w ${FLUSH_WITHIN} -E 0 7 || flock -sn 7 || sleep 1
  rm -f "$dir/log.pipe" "$dir/err.pipe"
fi
echo $code 1<>"$dir/exit"`;

/**
 * The arguments are:
 *
 *     $1  the action
 *     $2  the name of the record
 *     $3  the try: its number, when the step first began, and when the try started
 *     $4  `apart` to keep the streams apart, or `input` to pass on the standard input as well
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
 *     runs        whether the command is running
 *     know        reads `$begun` from the record
 *     same        whether both are the same try
 *     again       whether both are tries of the same step, which no operator has had repeated in between
 *     overtaken   whether the recorded try is later than the requested one
 *     join        records the running command as the requested try
 *     forestall   records a try that has not arrived yet as stopped
 *     copy        prints the file `$1` from byte `$2` on, and sets `$size`
 *     members     sets `$found` to the processes of `$sessions` and their descendants. Each session takes two passes,
 *                 because a child that has left it can be listed before its parent
 *     await_end   exits the script if all of them end within `$1` seconds
 *     signal      sends them the signal `$1`, through sudo as the user `$2` if necessary
 *
 * File descriptor 8 holds the lock on all records while one is created, and 9 holds the lock of the running command.
 */
export const DETACHED = `
printf '${HELLO}'
act=$1 all=\${HOME:?}/.nightshift dir=\${HOME:?}/.nightshift/$2 try=$3 apart=$4 once=$5 limit=\${6%% *} settled=\${6#* }
shift 6

unable() { echo "unable $*"; exit 0; }
runs() { [ -e "$dir/lock" ] && ! flock -sn 7 7<"$dir/lock"; }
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
  [ -z "$settled" ] || printf "$settled" | (while read -r number since name; do
    dir=$all/$name
    know
    ! same $begun $number $since || runs || true >"$dir/settled"
  done) 2>/dev/null
  find "$all" -mindepth 1 -maxdepth 2 '(' -type d -mtime +${KEPT_DAYS} -o -name settled -mmin +60 ')' \\
    -exec sh -c 'for old; do rm -rf "\${old%/settled}"; done' sh {} + 2>/dev/null
  for mark in "$all"/*/collected; do
    [ -e "$mark" ] && [ "$(find "$mark" -mmin +60)" ] || continue
    true >"\${mark%/*}/log"
    rm -f "\${mark%/*}/err" "\${mark%/*}/exit" "$mark"
  done 2>/dev/null
  { { [ ! -e "$dir" ] || rm -rf "$dir"; } && mkdir "$dir" && true >"$dir/plain" >"$dir/log" >"$dir/lock"; } 2>/dev/null ||
    unable "$dir cannot be written"
  exec 9>"$dir/lock"
  flock 9
  { echo "$try" >"$dir/begun"; } 2>/dev/null || { : >"$dir/begun"; unable "$dir cannot be written; the disk may be full"; }
  rm -f "$dir/plain"
  if [ "$input" ]; then printf %s "$input" | start "$@"; else start "$@" </dev/null; fi
  exec 9>&-
  begun=$try
}
# An older setsid has no --fork, and then starts nothing.
start() {
  setsid --fork sh -c "$runner" runner "$dir" "$mask" "$apart" "$limit" "$@" >/dev/null 2>&1 8>&- 9>&9 ||
    { setsid sh -c "$runner" runner "$dir" "$mask" "$apart" "$limit" "$@" <&6 6<&- >/dev/null 2>&1 8>&- 9>&9 & } 6<&0
}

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
  [ "$size" -le "$2" ] || tail -c "+$(($2 + 1))" "$1" | head -c "$((size - $2))" || exit
}

# Wakes as soon as the command ends. BusyBox has no flock -w, and may sleep only whole seconds.
nap() { flock -s -w "$1" -E 0 7 7<"$dir/lock" || sleep "$1" || sleep 1; }

follow() {
  out=0 err=0 naps='0.05 0.05 0.1 0.1 0.2 0.2 0.3 0.5 1'
  while :; do
    if runs; then over=; else over=1; fi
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
  [ ! -e "$dir/full" ] || echo 'nightshift: the disk is full, so part of the output is missing' >&2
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
    if [ -z "$found" ] && ! runs; then rm -f "$dir/stopping"; echo ended; exit 0; fi
    sleep 0.2 2>/dev/null || sleep 1
  done
}
signal() {
  kill "$1" $found
  for pid in $found; do kill -0 "$pid" || [ ! -d "/proc/$pid" ] || set -- "$1" "\${2:-root}"; done
  [ -z "$2" ] || sudo -n -u "$2" sh -c 'kill "$@"' sh "$1" $found
}
forestall() {
  if runs || [ -e "$dir/plain" ] || same $begun $try; then return; fi
  if again $begun $try && overtaken $begun $try; then return; fi
  { mkdir -p "$dir" && rm -f "$dir/settled" && true >>"$dir/log" >"$dir/stopped" && echo "$try" >"$dir/begun"; } 2>/dev/null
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
    if [ -e "$dir/stopping" ]; then sessions=$(cat "$dir/pid"); members; fi
    if [ "$found" ]; then echo runs; else echo ended; fi
    exit 0
  fi
  [ -s "$dir/pid" ] || { echo runs; exit 0; }
  touch "$dir/stopped" "$dir/stopping"
  sessions=$(cat "$dir/pid")
  members
  signal -TERM "$1" 2>/dev/null
  await_end ${TERM_WITHIN}
  signal -KILL "$1" 2>/dev/null
  await_end ${KILL_WITHIN}
  rm -f "$dir/stopped"
  echo runs
}

for need in flock setsid; do command -v "$need" >/dev/null 2>&1 || unable "it has no $need"; done
know
if [ "$act" = begin ]; then
  unset input
  if [ "$apart" = input ]; then
    input=$(cat)
    case $input in *'${END_OF_INPUT}') ;; *) exit 1 ;; esac
  fi
  mask=$(umask)
  umask 077
  if writable; then
    exec 8>>"$all/lock"
    flock 8
    know
  fi
  runner='${RUNNER}'
  begin "$@"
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
