package proxy

// CAFiles returns the tls_ca of each host group that has one, from the configuration in use.
func (p *Proxy) CAFiles() []string {
	current := p.live.Load().conf
	if current == nil {
		return nil
	}
	var files []string
	for _, g := range current.HostGroups {
		if g.TLS && g.TLSCA != "" {
			files = append(files, g.TLSCA)
		}
	}
	return files
}
