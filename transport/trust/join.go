package trust

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// A token is joinPrefix, role, CA hash, secret, the first keepers' extra part, and a checksum, with dots between them.
const (
	joinPrefix   = "zero-join-1"
	checksumSize = 8
)

// Join is a token, or the content of a join file. A token that is saved to a file is a join file.
type Join struct {
	role, hash, secret string
	founding           *founding
	authority          *Authority
}

// founding is what only the first keepers' file holds.
type founding struct {
	Authority string            `json:"authority"`
	Digests   map[string]string `json:"digests"`
	Operator  api.Identity      `json:"operator,omitzero"`
	Nodes     bool              `json:"nodes,omitempty"`
	Standing  string            `json:"standing,omitempty"` // the proxies' cluster, if the secrets are standing
}

// Files are the contents of the files that found a fleet.
type Files struct {
	Operator             []byte // an identity file
	Keeper, Proxy, Agent []byte // join files
	Viewer               []byte // an identity file; only InitStanding makes it
}

// Init makes a CA, the first operator's identity and the three join files. An empty fleet gets a random name.
func Init(fleet, operatorName string) (Files, error) { return found(fleet, operatorName, false) }

// InitWithNodes is Init with a proxies' file that also makes new nodes.
func InitWithNodes(fleet, operatorName string) (Files, error) {
	return found(fleet, operatorName, true)
}

func found(fleet, operatorName string, nodes bool) (Files, error) {
	a, err := NewAuthority(fleet)
	if err != nil {
		return Files{}, err
	}
	operator, err := a.Issue(api.Identity{Role: api.RoleOperator, Name: operatorName})
	if err != nil {
		return Files{}, err
	}
	id, _ := operator.Identity()
	keeper, proxy, agent := NewToken(a.Hash(), api.RoleKeeper), NewToken(a.Hash(), api.RoleProxy), NewToken(a.Hash(), api.RoleAgent)
	keeper.founding = &founding{string(a.PEM()), map[string]string{api.RoleProxy: proxy.Digest(), api.RoleAgent: agent.Digest()}, id, nodes, ""}
	return Files{Operator: operator.File(), Keeper: keeper.File(), Proxy: proxy.File(), Agent: agent.File()}, nil
}

// NewToken makes a token with a fresh secret.
func NewToken(caHash, role string) *Join { return &Join{role: role, hash: caHash, secret: rand.Text()} }

// LoadJoin reads a join file. The error of an absent file is fs.ErrNotExist.
func LoadJoin(path string) (*Join, error) {
	data, err := readSecret(path)
	if err != nil {
		return nil, err
	}
	j, err := ParseJoin(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return j, nil
}

// ParseJoin reads a token or a join file. It ignores blanks, line breaks and lines that begin with #.
func ParseJoin(data []byte) (*Join, error) {
	var text strings.Builder
	for line := range strings.Lines(string(bytes.TrimPrefix(data, byteOrderMark))) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			text.WriteString(strings.Join(strings.Fields(line), ""))
		}
	}
	token := text.String()
	if !strings.HasPrefix(token, joinPrefix+".") {
		return nil, api.Errorf(api.BadJoinToken, "this is no join token, which begins with %s: use a file of `zeroctl trust init` or `zeroctl trust token`", joinPrefix)
	}
	damaged := api.Errorf(api.BadJoinToken, "the join token is truncated or was changed: copy it again, whole")
	parts := strings.Split(token, ".")
	last := len(parts) - 1
	if last < 4 || last > 5 || parts[last] != checksum(parts[:last]) || !isDigest(parts[2]) || parts[3] == "" {
		return nil, damaged
	}
	if !slices.Contains(roles, parts[1]) && parts[1] != api.RoleTunnel {
		return nil, damaged
	}
	j := &Join{role: parts[1], hash: parts[2], secret: parts[3]}
	if last == 4 {
		return j, nil
	}
	extra, err := base64.RawURLEncoding.DecodeString(parts[4])
	j.founding = new(founding)
	if err != nil || json.Unmarshal(extra, j.founding) != nil {
		return nil, damaged
	}
	if j.authority, err = ParseAuthority([]byte(j.founding.Authority)); err != nil || j.authority.Hash() != j.hash || j.role != api.RoleKeeper {
		return nil, damaged
	}
	return j, nil
}

func checksum(parts []string) string { return digest([]byte(strings.Join(parts, ".")))[:checksumSize] }

// Token returns the one line of text, which is a secret.
func (j *Join) Token() string {
	parts := []string{joinPrefix, j.role, j.hash, j.secret}
	if j.founding != nil {
		extra, _ := json.Marshal(j.founding) // strings always encode
		parts = append(parts, base64.RawURLEncoding.EncodeToString(extra))
	}
	return strings.Join(append(parts, checksum(parts)), ".")
}

// File returns the content of a join file.
func (j *Join) File() []byte {
	note := "# This secret lets a host join a zero fleet as " + j.role + ".\n"
	if j.founding != nil {
		note += "# It holds the key of the fleet's CA. Keep one copy offline.\n"
	}
	return []byte(note + j.Token() + "\n")
}

// String describes the token without its secret.
func (j *Join) String() string { return fmt.Sprintf("join token (%s, CA %.12s)", j.role, j.hash) }

// Role returns the role that the token admits.
func (j *Join) Role() string { return j.role }

// Hash names the CA that the keepers must have.
func (j *Join) Hash() string { return j.hash }

// Secret returns what TrustEnrol sends.
func (j *Join) Secret() string { return j.secret }

// Digest returns what the keepers store of the secret.
func (j *Join) Digest() string { return Digest(j.secret) }

// Digest returns what the keepers store of a join secret.
func Digest(secret string) string { return digest([]byte(secret)) }

// Authority returns the CA. It is nil except in the first keepers' file.
func (j *Join) Authority() *Authority { return j.authority }

// RoleDigests returns the digests of the proxies' and the agents' secrets by role. It is nil except in the first keepers' file.
func (j *Join) RoleDigests() map[string]string {
	if j.founding == nil {
		return nil
	}
	return maps.Clone(j.founding.Digests)
}

// MakesNodes reports whether the first keepers' file comes from InitWithNodes.
func (j *Join) MakesNodes() bool { return j.founding != nil && j.founding.Nodes }

// Operator returns the operator that Init made. Only the first keepers' file has one.
func (j *Join) Operator() (api.Identity, bool) {
	if j.founding == nil || j.founding.Operator.Key == "" {
		return api.Identity{}, false
	}
	return j.founding.Operator, true
}
