package finding

// Kinds about observers, servers out of zero's hands, and the zone rule.
var (
	HandsOff               = note("hands-off", "End maintenance mode when the work is done.")
	ApartRecorded          = warning("apart-recorded", "Wait a few seconds. If that lasts, fix the findings of this server and of the other replicas.")
	ApartNotFollowing      = warning("apart-not-following", "Read the agent's log. A delayed read replica first applies what the primary cannot send again.")
	ApartAgentOld          = warning("apart-agent-old", "Upgrade the agent.")
	ZoneUnknown            = warning("zone-unknown", "Start the agent with --zone.")
	ZoneUnacknowledged     = critical("zone-unacknowledged", "Bring back a replica in another zone, or relax the rule until then.")
	ZoneRuleRelaxed        = warning("zone-rule-relaxed", "Apply the rule again.")
	FailoverUnacknowledged = warning("failover-unacknowledged", "Add a replica that may acknowledge.")
)
