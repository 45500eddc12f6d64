package standby

import (
	"cmp"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// brokenAfter outlasts the refusals that a switch at the source, or a new account there, can cause.
	brokenAfter = 15 * time.Second
	// fatalAfter is for one unchanged fatal error. It outlasts the longest pause, so a new attempt has met the error again.
	fatalAfter = 5 * time.Second
)

var (
	errSilent        = errors.New("the source does not answer the login")
	errStoppedByHand = errors.New("somebody has stopped the SQL thread")
)

// problem is the channel's last failure. It outlasts the attempts, each of which clears the server's error.
type problem struct {
	text    string
	lasting time.Time // since when the failures have been such as need a person; zero: they are not
	seen    time.Time // the last of those
	same    time.Time // since when those have had this text
	broken  bool      // see api.SiteReport.Broken
}

// note records a failure, or its end.
func (c *Channel) note(err error) {
	now := c.cfg.Now()
	c.mu.Lock()
	was := c.problem
	c.problem = was.after(err, now)
	c.mu.Unlock()
	if err != nil && was.text == "" {
		c.cfg.Log.Warn("replication from the group's source is interrupted", "error", err)
	}
}

func (p problem) after(err error, now time.Time) problem {
	if err == nil {
		return problem{}
	}
	advice, lasts := remedy(err)
	text := mysql.Plain(err) + ": " + advice
	switch {
	case lasts:
		if text != p.text {
			p.text, p.same = text, now
		}
		p.lasting, p.seen = cmp.Or(p.lasting, now), now
		stuck := fatal(err) && now.Sub(p.same) >= fatalAfter
		p.broken = p.broken || stuck || now.Sub(p.lasting) >= brokenAfter
		return p
	case now.Sub(p.seen) < brokenAfter: // one dead address must not hide what the others answer
		return p
	}
	return problem{text: text}
}

// fatal reports purged binary logs and a stopped applier, which the end of a switch at the source does not mend.
func fatal(err error) bool {
	thread, fromThread := errors.AsType[*mysql.ReplicationError](err)
	return errors.Is(err, mysql.ErrPurged) || fromThread && thread.Thread == "sql"
}

// remedy also says whether a failure that goes on needs a person.
func remedy(err error) (advice string, lasts bool) {
	const copyAgain = "make a new copy with `zeroctl site follow`"
	thread, fromThread := errors.AsType[*mysql.ReplicationError](err)
	switch {
	case errors.Is(err, mysql.ErrChannelStopping), errors.Is(err, mysql.ErrWaitingForAck):
		return "it goes on once its last transaction has ended, and a replica of this site has acknowledged that", false
	case errors.Is(err, errStoppedByHand):
		return "start it on this site's primary when it may go on", true
	case errors.Is(err, mysql.ErrPurged):
		return "the source has purged binary logs that this site needs, so " + copyAgain, true
	case errors.Is(err, mysql.ErrErrant):
		return "this site has transactions that the source lacks, so save them and " + copyAgain, true
	case fromThread && thread.Thread == "sql":
		return "remove the cause on this server, or " + copyAgain, true
	case errors.Is(err, mysql.ErrSameServerID):
		return "give the servers of the two sites different server_ids", true
	case errors.Is(err, mysql.ErrReplicationLogin):
		return "restore the account at the source, with its password and REPLICATION SLAVE", true
	case errors.Is(err, mysql.ErrTLS):
		return "the source must offer TLS, with a certificate of the CA that this site was given", true
	case fromThread && (thread.Errno == 1236 || thread.Errno == 13114):
		return "the source does not send its binary log from this position; if that lasts, " + copyAgain, true
	case fromThread, errors.Is(err, errSilent):
		return "the agent keeps trying each address; check the source and the network", false
	}
	return "the agent keeps trying; see the server's error log", true
}

// Report builds the agent's report, without what it has seen at the source.
func (c *Channel) Report(role api.SiteRole, s mysql.State) *api.SiteReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	report := &api.SiteReport{SiteRole: role, Source: c.order.Source.Digest(), Following: Following(role, s)}
	if r := s.Channel; r != nil {
		report.Address, report.Received = r.Source(), r.GtidIOPos
		report.Receiving = report.Following && r.Receiving() && r.IOErrno == 0 && r.SourceFile != ""
	}
	if p := c.problem; report.Following {
		report.Problem, report.Broken = p.text, p.broken
	}
	return report
}

// Following is api.SiteReport.Following.
func Following(role api.SiteRole, s mysql.State) bool {
	return role.Role == api.SiteStandby && s.Reachable && s.Following && s.ReadOnly
}
