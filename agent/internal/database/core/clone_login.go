package core

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
)

// CloneUser is the account with which a clone logs in to its MySQL donor under strict accounts.
const CloneUser = "zero_clone"

// ClonePassword derives the password of CloneUser. The agents of a MySQL group share their password, so they need no
// further secret. The result does not reveal the agent's password to a donor. Servers store it, so the formula is fixed.
func ClonePassword(agentPassword string) (string, error) {
	return derivePassword(agentPassword, CloneUser)
}

func derivePassword(agentPassword, user string) (string, error) {
	const rounds, size = 5000, 16
	key, err := pbkdf2.Key(sha256.New, agentPassword, []byte("the password of "+user), rounds, size)
	return hex.EncodeToString(key), err
}

// CloneLogin returns the account with which a clone logs in to a MySQL donor of its group.
func (s *Server) CloneLogin() (user string, password func() (string, error)) {
	if !s.Cfg.StrictAccounts {
		return s.Cfg.ReplicationUser, s.Cfg.ReplicationPassword
	}
	return CloneUser, func() (string, error) {
		own, err := s.Cfg.Password()
		if err != nil {
			return "", err
		}
		return ClonePassword(own)
	}
}

// DialDonor logs in to another server with CloneLogin, and with the TLS of replication.
func (s *Server) DialDonor(ctx context.Context, src Source) (*Remote, error) {
	user, password := s.CloneLogin()
	return s.logInWithSourceTLS(ctx, src.Host, src.Port, user, password)
}
