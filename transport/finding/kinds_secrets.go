package finding

// SecretsUnreadable is about the secrets that the keepers carry. The subject is "cluster".
var SecretsUnreadable = warning("secrets-unreadable",
	"Run `zeroctl secret recover FILE` with the zerokeeper.join of that CA. If it is lost, store each secret again from a host's copy, with `zeroctl secret recover --name NAME FILE`.")

// Kinds about the passwords of zero's own accounts. The subject is "cluster".
var (
	SecretMissing = warning("secret-missing",
		"Run `zeroctl secret rotate`, which stores new passwords, or store a copy with `zeroctl secret recover --name NAME FILE`.")
	PasswordsPending = warning("passwords-pending",
		"Fix what the text names, or remove a host that is gone for good. The keepers then go on by themselves.")
)
