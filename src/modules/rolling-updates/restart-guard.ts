/**
 * A restart guard makes a machine refuse to stop or restart certain systemd units. With it, all machines of a cluster
 * can safely get packages that would restart their own service.
 *
 * The guard blocks package scripts, needrestart, and restarts that propagate from a dependency of a guarded unit. It
 * ends on request, through a timer on the machine, or with a reboot, and none of these needs Nightshift. If a guarded
 * service crashes, the guard ends and the service is started again.
 */
import { asRoot } from '../../core/hosts/as-root.ts';

/** Unit on the machine that ends the guard. */
const END_UNIT = 'nightshift-allow-restarts';
export const END_GUARD_COMMAND = `systemctl start ${END_UNIT}`;

const DROP_IN = 'nightshift-guard.conf';
/** Debian's package scripts ask it before they stop or start a service. */
const POLICY = '/usr/sbin/policy-rc.d';

/**
 * Does nothing without a guard. Units that RPM has marked for a restart lose their mark, because the next transaction of
 * any package would restart them.
 */
export const END_GUARD = `
guarded=
for file in /run/systemd/system/*.d/${DROP_IN}; do
  [ -e "$file" ] || continue
  unit=\${file%.d/*}
  guarded="$guarded \${unit##*/}"
  rm -f "$file"
  rmdir "\${file%/*}" 2>/dev/null
done
if grep -qs ${DROP_IN} ${POLICY}; then rm -f ${POLICY}; fi
if [ -n "$guarded" ]; then
  systemctl stop ${END_UNIT}.timer
  rm -f /run/${END_UNIT} /run/systemd/system/${END_UNIT}.service /run/systemd/system/${END_UNIT}.timer
  systemctl daemon-reload
  for unit in $guarded; do
    systemctl set-property --runtime "$unit" Markers=-needs-restart 2>/dev/null
    [ "$(systemctl show --value -p ActiveState "$unit")" != failed ] ||
      [ "$(systemctl show --value -p Restart "$unit")" = no ] || systemctl start --no-block "$unit"
  done
fi`;

/**
 * The arguments are the time limit in seconds, the script that ends the guard, and the units.
 *
 * RefuseManualStop blocks requests that name the unit, except for the restart of marked units that RPM requests at the
 * end of a transaction. To block that, too, the unit is made to require a unit that does not exist. Debian's package
 * scripts fail if systemd refuses a request, so policy-rc.d denies the request first. An existing policy-rc.d is kept,
 * and must deny the request, too.
 */
const GUARD = `
fail() { echo "$*" >&2; exit 1; }
seconds=$1 end=$2 dir=/run/systemd/system
shift 2
[ -d "$dir" ] || fail 'it does not run systemd'
printf '%s\\n' "$end" >/run/${END_UNIT} &&
cat >"$dir/${END_UNIT}.service" <<END &&
[Unit]
Description=End of the restart guard of Nightshift
[Service]
Type=oneshot
ExecStart=/bin/sh /run/${END_UNIT}
END
cat >"$dir/${END_UNIT}.timer" <<END || exit
[Unit]
Description=Time limit of the restart guard of Nightshift
[Timer]
OnActiveSec=$seconds
END
for unit; do
  id=$(systemctl show --value -p Id "$unit")
  mkdir -p "$dir/$id.d" && cat >"$dir/$id.d/${DROP_IN}" <<END || exit
# All machines of a cluster are offered packages at once. Until they have them, nothing may stop or restart this unit,
# because that could take down the whole cluster. To allow it again on this machine: ${END_GUARD_COMMAND}
[Unit]
RefuseManualStop=yes
Requires=no-restart-while-nightshift-offers-packages.service
OnFailure=${END_UNIT}.service
END
done
systemctl daemon-reload && systemctl restart ${END_UNIT}.timer || exit
if [ -x /usr/bin/deb-systemd-invoke ] && [ ! -e ${POLICY} ]; then
  cat >${POLICY}.nightshift <<'END' && chmod 755 ${POLICY}.nightshift && ln ${POLICY}.nightshift ${POLICY}
#!/bin/sh
# Keeps packages from restarting units that have a ${DROP_IN}, which see. Does nothing to others, and may be deleted.
[ "$1" != --quiet ] || shift
case $2 in reload | status) exit 104 ;; esac
case $(systemctl show -p DropInPaths "$1") in *${DROP_IN}*) exit 101 ;; esac
exit 104
END
  rm -f ${POLICY}.nightshift
fi
for unit; do
  [ "$(systemctl show --value -p RefuseManualStop "$unit")" = yes ] || fail "its systemd would still stop $unit"
  [ -x /usr/bin/deb-systemd-invoke ] || continue
  id=$(systemctl show --value -p Id "$unit")
  for name in "$id" "\${id%.service}"; do
    for action in stop restart; do
      ${POLICY} "$name" $action >/dev/null 2>&1
      [ $? = 101 ] || fail "its ${POLICY} lets packages $action $name"
    done
  done
done`;

/** Idempotent: repeating the request restarts the time limit. Exits with 0 if the guard is fully set. */
export function guardRequest(units: readonly string[], minutes: number): readonly string[] {
  return asRoot(['sh', '-c', GUARD, 'guard', String(Math.ceil(minutes * 60)), END_GUARD, ...units]);
}

export function endGuardRequest(): readonly string[] {
  return asRoot(['sh', '-c', END_GUARD, 'end-guard']);
}
