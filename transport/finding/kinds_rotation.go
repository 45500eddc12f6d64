package finding

// Kinds about the fleet's CA. The subject is "cluster".
var (
	TrustNoCAKey = warning("trust-no-ca-key",
		"Start the keeper that has the key, or give a keeper the newest zerokeeper.join. If the key is lost everywhere, run `zeroctl trust rotate-ca`.")
	TrustCAWaits = warning("trust-ca-waits",
		"Start each missing daemon, and run `zeroctl trust renew` with each missing identity file. Revoke those that are gone.")
)

// Kinds about one identity. The subject is its role and name.
var (
	TrustRotationFailed     = warning("trust-rotation-failed", "Start the daemon, or fix what its log names. If it is gone for good, revoke it.")
	TrustCertificateExpires = warning("trust-certificate-expires", "Replace the daemon's PEM files with new ones from your PKI. It needs no restart.")
	TrustIdentityExpires    = note("trust-identity-expires", "Run `zeroctl trust renew` with that identity file, or have your own PKI issue a new one.")
)
