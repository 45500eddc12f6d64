package tunnel

import (
	"time"

	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

const standbyRetryMost = 10 * time.Second

// keepStandby keeps an authenticated tunnel to a second node, so that a failover needs no handshake.
func (c *Client) keepStandby() {
	for attempts := 0; c.ctx.Err() == nil; {
		news, in := c.news.next(), c.current.Load()
		if in == nil || !c.lacksStandby(in) {
			began := time.Now()
			c.await(news)
			if time.Since(began) > settled {
				attempts = 0
			}
			continue
		}
		// After a node's death, the logins of thousands of clients matter more than the handshakes of idle ones.
		delay := backoff(attempts, standbyRetryMost)
		if !in.inUse() {
			delay = backoff(attempts+7, standbyRetryMost)
		}
		select {
		case <-c.ctx.Done():
		case <-news:
		case <-time.After(delay):
			if err := c.openStandby(in, attempts); err != nil && attempts == tokenTries && c.ctx.Err() == nil {
				c.report.warn("cannot reach a standby node; trying again", "error", err)
			}
			attempts++
		}
	}
}

// lacksStandby drops a useless standby, and reports whether a new one is needed and possible.
func (c *Client) lacksStandby(in *login) bool {
	others := c.nodes.others(in.fingerprint)
	if l := c.standby.Load(); l != nil {
		if l.Err() == nil && others[l.fingerprint] != "" {
			return false
		}
		if c.standby.CompareAndSwap(l, nil) {
			l.Stop(nil)
			c.nodes.blame(l.address)
		}
	}
	return len(others) > 0 && !c.moving.Load() && !in.listing.Load().Leave
}

func (c *Client) openStandby(in *login, attempts int) error {
	l, err := c.connect(in.fingerprint)
	if err != nil {
		return err
	}
	id, node := c.file.get(), c.nodes.others(in.fingerprint)[l.fingerprint]
	err = l.call(protocol.Standby, protocol.Terminal(id.ClientID), protocol.LoginRequest{ClientID: id.ClientID, Token: id.token(attempts)}, nil)
	if err != nil {
		l.Stop(nil)
		c.nodes.blame(l.address)
		return err
	}
	c.standby.Store(l)
	c.report.event(Event{Kind: Standby, NodeID: node, Address: l.address})
	return nil
}
