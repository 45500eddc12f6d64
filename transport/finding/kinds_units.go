package finding

// Kinds that a daemon finds in the systemd units of its host.
var (
	UnitDisabled    = warning("unit-disabled", "Run `systemctl enable` for the named unit on that host.")
	HandOverMissing = warning("hand-over-missing", "Copy /usr/share/zero/50-zero-hand-over.conf into the unit's drop-in directory, and run `systemctl daemon-reload`.")
)
