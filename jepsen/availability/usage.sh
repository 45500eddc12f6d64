# Prints what each daemon of this host has used since its start, in lines of "DAEMON COUNTER VALUE".
for unit in /sys/fs/cgroup/system.slice/{zero*,mariadb,mysql}.service; do
	[ -d "$unit" ] || continue
	daemon=$(basename "$unit" .service)
	awk -v daemon="$daemon" '$1 == "usage_usec" { print daemon, "cpu", $2 }' "$unit/cpu.stat"
	for pid in $(cat "$unit/cgroup.procs"); do
		echo "$pid $daemon" >>/run/usage.pids
		# A process or thread that ends meanwhile has no files.
		{ cat /proc/"$pid"/{io,status} /proc/"$pid"/task/*/sched 2>/dev/null || true; } | awk -v daemon="$daemon" '
			$1 == "write_bytes:" { print daemon, "disk", $2 }
			$1 == "VmRSS:" { print daemon, "memory", $2 }
			$1 == "nr_voluntary_switches" { print daemon, "wakes", $3 }'
	done
done
# An Ethernet, an IP and a TCP header take 66 bytes. Connections within the host send nothing to the network.
ss --tcp --info --numeric --processes --no-header --oneline | awk '
	function after(name) { return match($0, name "[0-9]+") ? substr($0, RSTART + length(name), RLENGTH - length(name)) : 0 }
	function host(address) { sub(/:[0-9]+$/, "", address); return address }
	NR == FNR { daemon[$1] = $2; next }
	after("pid=") in daemon && host($4) != host($5) {
		printf "%s %s>%s %.0f\n", daemon[after("pid=")], $4, $5, after(" bytes_sent:") + 66 * after(" segs_out:")
	}' /run/usage.pids -
rm /run/usage.pids
awk '$1 == "eth0:" { print "host sent", $10 }' /proc/net/dev
