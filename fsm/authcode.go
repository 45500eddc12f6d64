package fsm

import "time"

// CheckAuthCode judges the AuthCode of a user who wants to reach a client. The result's data is the client's id.
// A wrong AuthCode gives empty data and no refusal, because a refusal could not count the guess.
type CheckAuthCode struct {
	Client   string // ID or TunnelID
	AuthCode []byte // digest
}

func (*CheckAuthCode) commandType() Type { return typeCheckAuthCode }

func (c *CheckAuthCode) apply(t *txn) ([]byte, *Refusal) {
	target, refusal := t.unlocked(c.Client)
	if refusal != nil || !t.guess(target, c.AuthCode) {
		return nil, refusal
	}
	return []byte(target.ID), nil
}

// unlocked returns a client whose AuthCode may be tried.
func (t *txn) unlocked(id string) (*Client, *Refusal) {
	target, refusal := t.client(id)
	if refusal != nil {
		return nil, refusal
	}
	if left := time.Duration(target.LockedUntil - t.header.Time); left > 0 {
		return nil, refuse(CodeRateLimited, "tunnel %s is locked after %d wrong AuthCodes: try again in %d s", target.TunnelID, target.Guesses, (left+time.Second-1)/time.Second)
	}
	return target, nil
}
