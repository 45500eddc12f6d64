package finding

// Kinds that concern the roster of trust. The subject is "cluster", a daemon's name, or an agent's datasource.
var (
	TrustOpen         = note("trust-open", "Run `zeroctl trust init`, copy its join files to the hosts, and run `zeroctl trust close`.")
	TrustMixed        = note("trust-mixed", "Run `zeroctl trust close`. It lists who still needs a certificate.")
	TrustNotBegun     = warning("trust-not-begun", "Upgrade and start every keeper, and give each the same zerokeeper.join.")
	TrustCADiffers    = warning("trust-ca-differs", "Give every keeper the same zerokeeper.join. Before trust has begun, a keeper takes a corrected file at once.")
	TrustUninvited    = warning("trust-uninvited", "Make a token with `zeroctl trust token ROLE NAME`, and save it as that host's join file.")
	TrustLockedOut    = warning("trust-locked-out", "Give the host a token of `zeroctl trust token ROLE NAME`, or take it out of the fleet.")
	TrustBehind       = warning("trust-behind", "Read that program's log, and check the disk of its data directory.")
	TrustOldJoinFile  = note("trust-old-join-file", "Replace that file with the one that `zeroctl trust rotate-ca` wrote, or delete it.")
	TrustFormerKeeper = note("trust-former-keeper", "Revoke the key, unless that keeper will join again with it.")
)
