package stage

import "github.com/zerokeeper/zero/jepsen/fleet"

// failsafe returns the failsafe flags of each agent and of all proxies. Clones need the same port.
func (s *Stage) failsafe(cfg Config) (agents [][]string, proxies []string, err error) {
	agents = make([][]string, cfg.Servers)
	if !cfg.Failsafe && !cfg.Clones {
		return agents, nil, nil
	}
	var tokens []string
	if !s.Fleet.Closed() { // in a closed fleet the identities take their place
		peer, err := s.Fleet.Secret("peer-token", "among agents")
		if err != nil {
			return nil, nil, err
		}
		lend, err := s.Fleet.Secret("lend-token", "of proxies")
		if err != nil {
			return nil, nil, err
		}
		tokens, proxies = []string{"--peer-token-ref", peer, "--lend-token-ref", lend}, []string{"--lend-token-ref", lend}
	}
	for i, server := range s.Servers {
		listen, err := s.Fleet.Listen(server.Host(), fleet.PeerPort)
		if err != nil {
			return nil, nil, err
		}
		agents[i] = append([]string{"--listen", listen}, tokens...)
	}
	return agents, proxies, nil
}
