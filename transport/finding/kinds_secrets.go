package finding

// SecretsUnreadable is about the secrets that the keepers carry. The subject is "cluster".
var SecretsUnreadable = warning("secrets-unreadable",
	"Run `zeroctl secret recover FILE` with the zerokeeper.join of that CA. If it is lost, store each secret again from a host's copy, with `zeroctl secret recover --name NAME FILE`.")
