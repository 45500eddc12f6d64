package access

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// row gives a set of requests to a set of roles. Each request has one row.
type row struct {
	topic   string
	roles   roles
	plain   roles // replaces roles for callers without a certificate, which keep the rights of earlier releases; zero: the same
	needs   need
	reads   names // change nothing
	reports names // a daemon's routine, which the event log leaves out
	changes names
}

type names = []string

// need is what a request wants of the caller's connection, in every mode.
type need uint8

const (
	encryption  need = iota + 1 // TLS, because the body holds a secret
	proof                       // a certificate or a token
	certificate                 // a certificate of the fleet
)

// roles is a set of roles.
type roles uint16

const (
	keeper roles = 1 << iota
	proxy
	node
	agent
	operator
	viewer
	client
	reporter // a viewer with the certificate of a proxy or a node, which must not read the other clusters' data
	local    // a proxy whose certificate names accounts
	stranger // any other role that a Hello names

	readers = operator | viewer
	anyone  = stranger<<1 - 1
)

// roleNames are in the order of the bits.
var roleNames = []string{api.RoleKeeper, api.RoleProxy, api.RoleNode, api.RoleAgent, api.RoleOperator, api.RoleViewer, api.RoleClient}

func roleOf(name string) roles {
	if i := slices.Index(roleNames, name); i >= 0 {
		return 1 << i
	}
	return stranger
}

func (r roles) String() string {
	var list []string
	for i, name := range roleNames {
		if r&(1<<i) != 0 {
			list = append(list, name)
		}
	}
	return strings.Join(list, ", ")
}

// table finds the row of a request.
type table map[string]*row

func index(rows []row) table {
	t := table{}
	for i, r := range rows {
		for _, name := range slices.Concat(r.reads, r.reports, r.changes) {
			t[name] = &rows[i]
		}
	}
	return t
}

var requestRows, orderRows = index(requests), index(orders)
