package fsm

import "time"

const (
	maxGuesses  = 5 // wrong AuthCodes that lock a target; each further one doubles the lock
	firstLock   = time.Minute
	longestLock = time.Hour
)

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

// guess checks an AuthCode and keeps the target's count of wrong ones.
func (t *txn) guess(target *Client, authCode []byte) (right bool) {
	right = sameDigest(target.AuthCode, authCode)
	switch {
	case right && target.Guesses == 0:
		return true
	case right:
		target.Guesses, target.LockedUntil = 0, 0
	default:
		if target.Guesses++; target.Guesses >= maxGuesses {
			doublings := min(target.Guesses-maxGuesses, 16) // more could overflow
			target.LockedUntil = t.header.Time + int64(min(firstLock<<doublings, longestLock))
		}
	}
	t.put(tableClients, target)
	return right
}
