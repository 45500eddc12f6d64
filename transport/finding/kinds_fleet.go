package finding

// Kinds about the keepers as a whole. The subject is "cluster".
var (
	Brake      = warning("brake", "Resume automatic failover when the work is done.")
	FewKeepers = warning("few-keepers", "Run three or five keepers.")
)

// Kinds about a proxy. The subject is its name.
var (
	ProxyMissing      = warning("proxy-missing", "Start the proxy, or take it off the list.")
	ProxyDown         = warning("proxy-down", "Start the proxy, or read its log.")
	ProxyDisconnected = warning("proxy-disconnected", "Check that the proxy runs and reaches every keeper. This is normal just after an election.")
	ConfigRefused     = warning("config-refused", "Fix the cause on the proxy's host and push again, or run `zeroctl config rollback`.")
	ConfigOutdated    = warning("config-outdated", "Wait a moment, then read the proxy's log.")
)

// NoProxy is about a configuration, and HookFailing about a hook. The subject is its name.
var (
	NoProxy     = note("no-proxy", "Start a zeroproxy, unless clients reach the primary in another way.")
	HookFailing = warning("hook-failing", "Repair the hook's program or receiver. The keeper sends the missed events again.")
)

// Kinds about tunnels. The subject is the name of a node or a transfer, or "cluster".
var (
	NodeLost          = warning("node-lost", "Start the node. `zeroctl node forget` removes one that is gone for good.")
	NodeDraining      = warning("node-draining", "Let the node take clients again when the work is done.")
	ListenerDown      = warning("listener-down", "Free the port or permit it on the listener, which keeps trying. Or delete the port forward.")
	TargetForbidden   = warning("target-forbidden", "Restart the client with an --allow that permits the target. Or delete the port forward.")
	NodeUnreachable   = warning("node-unreachable", "Correct the node's --frame-advertise, or open that port between the nodes.")
	TunnelClientsFull = warning("tunnel-clients-full", "Delete unused clients. --enrol-key-ref on the nodes keeps unknown clients out.")
)
