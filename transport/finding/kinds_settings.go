package finding

// Kinds about a host group's settings. The subject is a server's address.
var (
	SettingPending  = note("setting-pending", "Restart the group's servers in turn when it suits you.")
	SettingUnsaved  = note("setting-unsaved", "If the value is to stay, give it to the host group.")
	SettingRefused  = warning("setting-refused", "Fix the quoted cause, or change the value with `zeroctl group set`.")
	SettingReverted = warning("setting-reverted", "See the server's error log. Then give `zeroctl group set` another value, or the same one for another try.")
)
