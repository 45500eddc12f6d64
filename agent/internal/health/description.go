package health

import "github.com/zerokeeper/zero/agent/mysql"

// Description is a server as it last answered, also with a refusal. It outlasts the server's death.
type Description struct {
	Flavor  mysql.Flavor
	Version string
	UUID    string // MySQL only
}

// OnMySQL reports whether the server is MySQL. The group's flavor stands in for a server that was not seen.
func (s Status) OnMySQL() bool {
	return s.Seen.Flavor == mysql.MySQL || s.Seen.Flavor == "" && s.Memory.Flavor == string(mysql.MySQL)
}
