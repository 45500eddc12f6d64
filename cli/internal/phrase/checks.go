package phrase

import "strings"

var checkTitles = strings.NewReplacer(
	" can be killed (R15)", ": the agent can fence it", // after the server's role
	"can be killed (R15)", "the agent can fence it",
	"recorded replica", "semi-sync replica",
	"every datasource is a server of its own", "every address is a different server",
	"promotes an observer", "promotes a read replica",
)

// CheckTitle words the name of a switch's check for people. Switch records and JSON keep the released name.
func CheckTitle(rule string) string { return checkTitles.Replace(rule) }
