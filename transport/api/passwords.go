package api

// Requests of an operator about the passwords of zero's own accounts. Both answer with a PasswordRotation.
const (
	SecretRotate   = "SecretRotate" // begins a rotation, unless one is open
	SecretRotation = "SecretRotation"
)

// Orders of the leader about those passwords. All are safe to repeat.
const (
	SetPasswords     = "SetPasswords"     // to an agent; takes a PasswordOrder
	SetProbePassword = "SetProbePassword" // to a proxy; takes a Secret, and changes nothing without a value
	FindAdminLogin   = "FindAdminLogin"   // to an agent; takes AdminLogins to try after its own, and answers with the AdminLogin that works
)

// The names of a host group's secrets are its own name and these. No proxy gets them.
const (
	AgentSecretSuffix       = ".agent"
	ReplicationSecretSuffix = ".replication"
	TLSSecretSuffix         = ".tls"
	AdminSecretSuffix       = ".admin"
)

// PasswordStep is a step of a rotation. Each begins when all hosts have done the one before.
type PasswordStep string

// The steps, in their order.
const (
	PasswordsCheck     PasswordStep = "check"     // nothing changes
	PasswordsAccept    PasswordStep = "accept"    // servers accept the new passwords beside the old ones
	PasswordsUse       PasswordStep = "use"       // agents and proxies log in with the new ones
	PasswordsReconnect PasswordStep = "reconnect" // replicas store the new one, and connect again
	PasswordsDiscard   PasswordStep = "discard"   // servers refuse the old ones
	PasswordsDone      PasswordStep = "done"
)

// PasswordRotation is the state of the newest rotation. It is zero before the first.
type PasswordRotation struct {
	Generation int64        `json:"generation"` // rises with each rotation
	Step       PasswordStep `json:"step"`
	Waits      []string     `json:"waits,omitempty"` // what the step waits for
}

// PasswordOrder has an agent take every step up to Step.
type PasswordOrder struct {
	Generation  int64        `json:"generation"`
	Step        PasswordStep `json:"step"`
	Agent       string       `json:"agent,omitempty"`
	Replication string       `json:"replication,omitempty"`
	Probe       string       `json:"probe,omitempty"`
}

// PasswordSource says who has given an agent its passwords. It is empty for an agent that cannot rotate them.
type PasswordSource string

// The sources.
const (
	PasswordsByHand       PasswordSource = "hand"
	PasswordsBySetup      PasswordSource = "setup"
	PasswordsBySupervisor PasswordSource = "supervise"
)

// Managed reports whether zero may change the passwords.
func (s PasswordSource) Managed() bool { return s == PasswordsBySetup || s == PasswordsBySupervisor }

// PasswordReport is a part of an agent's heartbeat.
type PasswordReport struct {
	Source     PasswordSource `json:"source"`
	Generation int64          `json:"generation,omitempty"` // of the passwords that it logs in with
}

// AdminLogin is an administrator's account on a server. Without a password it admits the system's root over the socket.
type AdminLogin struct {
	User     string `json:"user"`
	Password string `json:"password,omitempty"`
}

// AdminLogins are the logins that have worked on a host group's servers, the newest first.
type AdminLogins struct {
	Logins []AdminLogin `json:"logins,omitempty"`
}
