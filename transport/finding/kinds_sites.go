package finding

// Kinds about a host group's source or second site. The subject is the group's name.
var (
	StandbyBehind  = warning("standby-behind", "Remove the named cause. The standby then catches up by itself.")
	SourcePurges   = critical("source-purges", "Raise binlog_expire_logs_seconds at the source, until the standby has caught up.")
	SiteSilent     = warning("site-silent", "Bring back the other site's keepers, or the network to them.")
	NoSiteWritable = critical("no-site-writable", "Restore the link between the sites. Then run `zeroctl site promote GROUP` at the site that shall write.")
	SiteFrozen     = critical("site-frozen", "Send the applications to the other site. `zeroctl site follow GROUP` saves this site's extra writes, and makes it the standby.")
	SourceWritten  = critical("source-written", "Stop what still writes to the former source, and carry those rows over. `zeroctl site forget GROUP` then ends the watch.")
)
