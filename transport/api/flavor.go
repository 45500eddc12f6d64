package api

// Flavours of a host group and of a server. Percona Server counts as MySQL.
const (
	FlavorMariaDB = "mariadb"
	FlavorMySQL   = "mysql"
)
