package phrase

import (
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

const isLost = " is lost"

// HostLost is the Comment of the configuration from which `invite --replace` has removed a server.
func HostLost(name string) string { return "host " + name + isLost }

// IsHostLost reports whether a configuration's comment ends as HostLost does.
func IsHostLost(comment string) bool { return strings.HasSuffix(comment, isLost) }

// HostJoins is the Comment of the configuration to which a host has added its server.
func HostJoins(name string) string { return "host " + name + joins }

const joins = " joins"

// SameHost reports whether the comments of HostLost and HostJoins have one name.
func SameHost(lost, joined string) bool { return strings.TrimSuffix(lost, isLost)+joins == joined }

// HostMoves is the Comment of the configuration that gives a server another address. The keepers' rollback reads it.
func HostMoves(name string) string { return "host " + name + " moves" }

// IsRemoval reports whether a warning of a push names something that version id removes.
func IsRemoval(warning, id string) bool { return strings.HasPrefix(warning, "version "+id+" ") }

// OperatorSkipsVote reports whether a switch's VoteRule says that it needed no vote, because an operator requested it.
func OperatorSkipsVote(rule string) bool { return rule == "skipped: operator" }

// IsSpareKeeper reports whether p is the protection against the loss of a keeper.
func IsSpareKeeper(p api.Protection) bool { return p.Name == "spare keeper" }

// IsArchiveOn reports whether p is the protection by the archive, and the keeper does not call it off. It may still fail.
func IsArchiveOn(p api.Protection) bool { return p.Name == "archive" && p.Why != "off" }
