package work

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

var passwordSteps = map[api.PasswordStep]string{
	api.PasswordsAccept:    "The servers get the new passwords beside the old ones.",
	api.PasswordsUse:       "The agents and proxies change to the new passwords.",
	api.PasswordsReconnect: "The replicas connect again, one at a time.",
	api.PasswordsDiscard:   "The servers discard the old passwords.",
}

// OfPasswords describes a rotation of the passwords of zero's accounts.
func OfPasswords(r api.PasswordRotation) Item {
	i := Item{
		Kind: "password rotation", ID: fmt.Sprint(r.Generation), State: api.TaskRunning, Step: passwordSteps[r.Step], Waits: r.Waits,
		NoCancel: "some hosts may have the new passwords already; every login works meanwhile",
	}
	if r.Step == api.PasswordsDone {
		return i.ended(api.TaskDone, "zero's accounts have new passwords, and every server refuses the old ones.")
	}
	return i
}

// OfKeys describes a rotation of the daemons' keys or of the CA.
func OfKeys(r api.RotationAnswer) Item {
	i := Item{
		Kind: "key rotation", State: api.TaskRunning, Step: "replacing the keys",
		NoCancel: "some hosts may have the new keys already; every link works meanwhile",
	}
	if len(r.Authorities) > 1 && !r.External {
		i.Step = "replacing the CA"
	} else if len(r.OldKeys) == 0 {
		return i.ended(api.TaskDone, "")
	}
	for _, s := range r.OldCA {
		i.Waits = append(i.Waits, fmt.Sprintf("%s %s has not confirmed the new CA: %s", s.Role, s.Name, remedyOf(s)))
	}
	for _, s := range r.OldKeys {
		i.Waits = append(i.Waits, fmt.Sprintf("%s %s still has its old key: %s", s.Role, s.Name, remedyOf(s)))
	}
	return i
}

func remedyOf(s api.Straggler) string {
	// A name may have several keys, and the others may be in use.
	revoke := fmt.Sprintf(`"zeroctl trust revoke %s %s --key %.12s"`, s.Role, s.Name, s.Key)
	switch {
	case s.Problem != "":
		return s.Problem
	case s.Role == api.RoleKeeper, s.Role == api.RoleProxy, s.Role == api.RoleAgent, s.Role == api.RoleNode:
		return "start it; if that key is gone, run " + revoke
	}
	return `run "zeroctl trust renew" with its file, or ` + revoke
}
