package finding

// SecretsUnreadable is about the secrets that the keepers carry. The subject is "cluster".
var SecretsUnreadable = warning("secrets-unreadable",
	"Run `zeroctl secret recover FILE` with the zerokeeper.join of that CA. If it is lost, store each user's password again with `zeroctl user password USER --existing --now`, "+
		"and delete the rest with `zeroctl secret delete NAME`.")
