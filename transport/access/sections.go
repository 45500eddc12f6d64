package access

import (
	"net/netip"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Section returns nil if the holder of the certificate may use the sections of that id. For a list or a watch, id is the
// prefix. Only a client is limited; the table decides which other roles use sections at all. nil is a plain caller.
func Section(caller *api.Identity, id []byte) error {
	if caller == nil || caller.Role != api.RoleClient || under(caller.Prefixes, id) {
		return nil
	}
	return api.Errorf(api.Forbidden, "the client %q may use only ids that begin with one of %q, not %.64q: use such an id, or an identity with that prefix",
		caller.Name, caller.Prefixes, id)
}

// Op0 returns nil if the holder of the certificate may send that query or update of op 0. It has the rights of
// SectionGet and SectionPut. A node has them too, because its frame port relays op 0.
func Op0(caller *api.Identity, id []byte, update bool) error {
	request := api.SectionGet
	if update {
		request = api.SectionPut
	}
	if caller.Role == api.RoleProxy && caller.Node || roleOf(caller.Role)&(requestRows[request].roles|node) != 0 {
		return Section(caller, id)
	}
	return api.Errorf(api.Forbidden, "op 0: the %s %q may not send %s: use the identity of a client", caller.Role, caller.Name, request)
}

// PlainIDs is the set of section ids that one source may use without a certificate. The zero value is empty.
type PlainIDs struct {
	all      bool
	prefixes []string
}

// PlainIDsOf joins the entries of the rule whose networks hold the source.
func PlainIDsOf(rule api.PlainRule, source netip.Addr) PlainIDs {
	var ids PlainIDs
	for _, entry := range rule.Sections {
		if network, err := netip.ParsePrefix(entry.From); err == nil && network.Contains(source.Unmap().WithZone("")) {
			ids.all = ids.all || len(entry.Prefixes) == 0
			ids.prefixes = append(ids.prefixes, entry.Prefixes...)
		}
	}
	return ids
}

// Has reports whether the set holds id.
func (p PlainIDs) Has(id []byte) bool { return p.all || under(p.prefixes, id) }

func under(prefixes []string, id []byte) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return len(id) >= len(prefix) && string(id[:len(prefix)]) == prefix })
}
