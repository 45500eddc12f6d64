package passwordrotation

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	packageUser  = "debian-sys-maint"
	sceneEvery   = 250 * time.Millisecond
	loginEvery   = time.Minute
	loginTimeout = time.Minute
)

// PackageLogin keeps the login with which Debian's package rotates the server's logs. Each host draws its own password, which
// a clone and a restore replace with another host's. So does the replicated ALTER USER of a package's upgrade on the primary.
type PackageLogin struct {
	Database *mysql.Server
	DBA      mysql.DBA
	Password func() (string, error) // "": the host has no such login
	// Scene does no I/O. away: the server is down, or must be left alone. replacing: it may be getting other data.
	Scene func() (away, replacing bool)
	Log   hclog.Logger

	worked bool // at the last look
	owed   bool // it worked until the data was replaced, so no DBA has dropped a missing account
}

// Run tries the login whenever the server returns, and every minute, until ctx ends.
func (p *PackageLogin) Run(ctx context.Context) {
	retries := wait.Backoff{Min: sceneEvery, Max: loginEvery}
	var due time.Time
	var pause time.Duration // after a failure
	for wait.Tick(ctx, sceneEvery) {
		if !p.present() {
			due, pause = time.Time{}, 0
			continue
		}
		if time.Now().Before(due) {
			continue
		}
		err := p.look(ctx)
		if err == nil {
			due, pause = time.Now().Add(loginEvery), 0
			continue
		}
		if pause == 0 && ctx.Err() == nil {
			p.Log.Warn("the login in debian.cnf, which logrotate needs, may not work", "error", err)
		}
		pause = retries.After(pause)
		due = time.Now().Add(pause)
	}
}

func (p *PackageLogin) present() bool {
	away, replacing := p.Scene()
	p.owed = p.owed || replacing && p.worked
	return !away && !replacing
}

// look mends only a refused password. A locked account stays locked.
func (p *PackageLogin) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	password, err := p.Password()
	if err != nil || password == "" {
		return err
	}
	login := mysql.DBA{User: packageUser, Password: func() (string, error) { return password, nil }}
	err = login.Try(ctx, p.Database)
	if mysql.RefusalOf(err) == mysql.RefusedPassword {
		p.worked = false
		if err := p.DBA.SetPackagePassword(ctx, p.Database, password, p.owed); err != nil {
			return err
		}
		p.Log.Info("the package's account has this host's password again", "user", packageUser)
		err = login.Try(ctx, p.Database)
	}
	if err == nil {
		p.worked, p.owed = true, false
	}
	return err
}
