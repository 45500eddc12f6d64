package supervise

import (
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/conf"
)

// Secrets are the files that all servers of a host group share.
type Secrets struct {
	dir       string
	passwords dbserver.Passwords
	root      string
	ca        dbserver.Authority
}

// ReadSecrets reads a directory that `zeroctl containers secrets` has filled.
func ReadSecrets(dir string) (s Secrets, err error) {
	if s.dir, err = filepath.Abs(dir); err != nil {
		return s, err
	}
	var ca string
	for name, value := range map[string]*string{
		"agent.password": &s.passwords.Agent, "replication.password": &s.passwords.Replication, "probe.password": &s.passwords.Probe,
		"root.password": &s.root, "replication.ca": &ca,
	} {
		secret, err := conf.ResolveSecret(s.ref(name), daemon.ReadSecretFile, os.LookupEnv, false)
		if err != nil {
			return s, refuse("--secrets: %w: mount the files of `zeroctl containers secrets` in %s", err, dir)
		}
		*value = secret.Reveal()
	}
	if s.ca, err = dbserver.ParseAuthority(ca); err != nil {
		return s, refuse("--secrets: replication.ca: %w: copy the file again, whole", err)
	}
	return s, nil
}

func (s Secrets) ref(name string) string { return "${file:" + filepath.Join(s.dir, name) + "}" }

// InVolume reports, without I/O, whether an agent has the paths that a supervisor gives it.
func InVolume(agentDir, socket string) bool {
	v := Volume(filepath.Dir(agentDir))
	return agentDir == v.agentDir() && socket == v.socket()
}

// passwords returns those with which the agent logs in. After a rotation the keepers correct the probe's, once the server runs.
func (c Config) passwords() dbserver.Passwords {
	p := c.Secrets.passwords
	own, replication, err := agent.Files(c.Volume.agentDir()).RotatedPasswords()
	if err != nil {
		c.Log.Warn("the rotated passwords are unknown until a keeper sends them", "error", err)
	}
	if own != "" {
		p.Agent, p.Replication = own, replication
	}
	return p
}
