package main

import (
	"encoding/json"
	"net/http"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/localproxy"
	"github.com/zerokeeper/zero/proxy"
)

// localAccounts reads the certificate each time, because a new proxy enrols while it runs.
func (o *options) localAccounts() string {
	id, _ := o.network.Trust.Identity()
	return id.Accounts
}

// serveLocalStatus answers "zeroctl status" on a local proxy's host.
func (o *options) serveLocalStatus(env *daemon.Env, p *proxy.Proxy) {
	env.HTTP.HandleFunc("GET "+localproxy.Path, func(w http.ResponseWriter, r *http.Request) {
		if o.localAccounts() == "" {
			http.NotFound(w, r)
			return
		}
		s := localproxy.Status{
			Name: o.name, Accounts: o.localAccounts(), Address: o.mysql, Socket: o.socket,
			Primaries: map[string]string{}, Ready: p.Ready() == nil, Trouble: append([]string{}, p.Troubles()...),
		}
		if o.network.Revoked() != nil {
			s.Ready, s.Trouble = false, []string{"the fleet has revoked this proxy: run `zeroctl leave`, and join with a new invitation"}
		}
		for _, g := range p.Groups() {
			s.Primaries[g.Name] = g.Primary
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(s); err != nil {
			env.Log.Debug("the status was not sent", "error", err)
		}
	})
}
