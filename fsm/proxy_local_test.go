package fsm

// localProxies is the golden log's chapter for the fields of feature level 21.
func localProxies(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 21})
	}
	r.do(0, &RaiseFeatureLevel{Level: 21})
	spec := group("web", "web-a:1", "web-b:1")
	spec.Settings.Edition, spec.Settings.ServiceAddress = 3, "10.0.0.100:6033"
	spec.Settings.ServerAccounts, spec.Settings.AccountsKey = true, true
	r.do(0, &PublishConfig{Cluster: "web", ConfigID: "1.0.0", Groups: []GroupSpec{spec}, TrustSetting: true})

	r.do(0, &InviteHosts{JoinToken{Digest: "web", Role: "proxy", Cluster: "c", Accounts: "app", Hosts: 1, Expires: r.now + 1}})
	r.do(CodeBadJoinToken, &JoinHost{"web", hostKey("web-operator", "web1")})
	r.do(0, &Enrol{Digest: "web", Credential: proxyKey("web-proxy", "web1")})
	r.do(0, &RegisterProxy{Cluster: "c", ID: "web1", Address: "127.0.0.1:3306", Incarnation: "1", Accounts: "app"})
}
