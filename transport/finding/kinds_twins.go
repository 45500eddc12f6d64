package finding

// Kinds about two processes with one name. The subject is that name, or the agents' datasource.
var (
	TwinProxy = warning("twin-proxy", "Stop the second proxy, or start it with another --name.")
	TwinAgent = warning("twin-agent", "Stop the second agent, or correct its --mysql.")
	TwinNode  = warning("twin-node", "Stop the second node, or start it with another --name and an empty --data.")
)

// KeepersEmpty is about the keepers as a whole. The subject is "cluster".
var KeepersEmpty = critical("keepers-empty",
	"Push the configuration with `zeroctl config push`. If the keepers lost their data, restore it with `zerokeeper recover --snapshot`.")
