package setup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// setting is a line of a settings file.
type setting struct {
	key   string
	value any // "" leaves the line out
}

// writeSettings writes a program's file: head, and then the settings. Values are spelled as JSON, which is YAML too.
func writeSettings(role, head string, settings ...setting) error {
	text := bytes.NewBufferString(head)
	for _, s := range settings {
		if s.value == "" {
			continue
		}
		text.WriteString(s.key + ": ")
		if err := json.NewEncoder(text).Encode(s.value); err != nil {
			return fmt.Errorf("the setting %s: %w", s.key, err)
		}
	}
	return durable.Write(settingsFile(role), text.Bytes(), 0o644)
}

const settingsHead = "# Written once by zeroctl setup or join. You may edit it.\n"

func (r *record) writeDaemon(role string, own []setting) error {
	return writeSettings(role, settingsHead, append(r.commonSettings(role), own...)...)
}

func (r *record) commonSettings(role string) []setting {
	common := []setting{{"name", r.Name}, {"data", dataDir(role)}, {"http", r.bind(role + "-http")}}
	if len(r.Networks) > 0 {
		common = append(common, setting{"advertise", r.listen(role)}, setting{"local-networks", r.Networks})
	}
	return common
}

// writeKeeper takes 1 for the start that founds the keepers' group, and otherwise 0.
func (r *record) writeKeeper(expect int) error {
	return r.writeDaemon(api.RoleKeeper, r.keeperSettings(expect))
}

func (r *record) keeperSettings(expect int) []setting {
	return []setting{
		{"listen", r.bind(api.RoleKeeper)}, {"join", r.Keepers}, {"bootstrap-expect", expect}, {"skip-broken-vetoes", true},
	}
}

func (r *record) writeProxy() error { return r.writeDaemon(api.RoleProxy, r.proxySettings()) }

func (r *record) proxySettings() []setting {
	return []setting{
		{"keepers", r.Keepers}, {"cluster", r.Cluster}, {"mysql", r.bind(api.RoleProxy)}, {"saved-services", false},
	}
}

func (r *record) writeAgent() error { return r.writeDaemon(api.RoleAgent, r.agentSettings()) }

func (r *record) agentSettings() []setting {
	own := []setting{
		{"keepers", r.Keepers}, {"listen", r.bind(api.RoleAgent)}, {"zone", r.Zone},
		{"mysql", r.Server.Address()}, {"socket", r.Socket}, {"server-conf", r.Server.RecoveryFile()},
		{"password-ref", "${file:" + agentPasswordFile + "}"}, {"replication-password-ref", "${file:" + replicationPasswordFile + "}"},
		{"dba-user", r.AdminUser}, {"dba-password-ref", r.AdminPassword},
		{"clone-start-command", "systemctl start " + r.Unit}, {"clone-stop-command", "systemctl stop " + r.Unit},
	}
	for _, name := range dbserver.AgentSwitches {
		own = append(own, setting{name, true})
	}
	return slices.Concat(own, r.adminSettings(), r.tlsSettings())
}

// adminSettings let the administrator keep the privilege that bypasses read_only.
func (r *record) adminSettings() []setting {
	if r.AdminUser == "root" {
		return nil
	}
	return []setting{{"admin-users", []string{"root", r.AdminUser}}}
}

func (r *record) tlsSettings() []setting {
	switch r.Server.Protection {
	case dbserver.Verified:
		return []setting{{"replication-tls-ca", r.Server.CAFile()}, {"replication-tls-verify", true}}
	case dbserver.Encrypted:
		return []setting{{"replication-tls", true}} // a replica that verifies goes on doing so
	default:
		return nil
	}
}

// writeIdentity makes zeroctl work on this host.
func (r *record) writeIdentity(identity []byte) error {
	if err := durable.Write(identityFile, identity, 0o600); err != nil {
		return err
	}
	return writeSettings("ctl", settingsHead, setting{"keepers", r.Keepers}, setting{"identity", identityFile})
}

// writeJoinFile writes a file that only root and its daemon can read.
func writeJoinFile(role string, content []byte) error {
	if role == api.RoleAgent {
		return durable.Write(joinFile(role), content, 0o600)
	}
	group, err := user.LookupGroup(program(role))
	if err != nil {
		return err
	}
	gid, err := strconv.Atoi(group.Gid)
	if err != nil {
		return fmt.Errorf("the id of group %s: %w", group.Name, err)
	}
	if err := durable.Write(joinFile(role), content, 0o640); err != nil {
		return err
	}
	return os.Chown(joinFile(role), -1, gid)
}
