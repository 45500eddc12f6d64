package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// plan is a request that has passed the checks.
type plan struct {
	Request
	layout mysql.Layout
	places places
	donor  string // for people
	from   External
	peer   api.Peer // a donor of the group
	run    func(context.Context, plan) error
}

var word = regexp.MustCompile(`^[[:graph:]]{1,255}$`)

func (req Request) validate() error {
	if !word.MatchString(req.ID) {
		return fmt.Errorf("the id %.64q must have at most 255 ASCII characters, and no space", req.ID)
	}
	if req.Donor == "" || req.External {
		return nil
	}
	host, port, _ := net.SplitHostPort(req.Donor) // both are empty after an error
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || !word.MatchString(host) {
		return fmt.Errorf("the donor %.64q is not host:port", req.Donor)
	}
	return nil
}

func (r *Recipient) check(ctx context.Context, req Request) (plan, error) {
	p := plan{Request: req}
	if req.External {
		p.Donor, p.from = "", r.cfg.External
		if p.from.Address == "" || p.from.Secret == nil {
			return p, fmt.Errorf("%w: an external donor needs --clone-external-donor and --clone-external-secret-ref", ErrRefused)
		}
	}
	peer, err := r.cfg.Host.MayReplace(ctx, p.ID, p.Donor, p.External)
	if err != nil {
		return p, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	p.donor = cmp.Or(p.from.Address, peer.Address, p.Donor)
	if p.layout, err = r.replaceable(ctx, req.Force); err != nil {
		return p, err
	}
	if p.layout.Version.Flavor == mysql.MySQL {
		err = r.planPlugin(&p, peer)
	} else {
		err = r.planStream(&p, peer)
	}
	if err != nil {
		return p, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return p, nil
}

// replaceable checks the server's own data, and returns the server's layout.
func (r *Recipient) replaceable(ctx context.Context, force bool) (mysql.Layout, error) {
	has, err := r.cfg.Server.Contents(ctx)
	if err != nil {
		last := r.journal.read().Layout
		switch {
		case last.Version.Flavor != mysql.MariaDB:
			return last, fmt.Errorf("%w: start the server first, on an empty data directory if necessary: %w", ErrRefused, err)
		case !force:
			return last, fmt.Errorf("%w, for all that is known: force the clone to replace a server that does not answer (%v)", ErrNotEmpty, err)
		}
		return last, nil
	}
	files, err := survey(has.Layout)
	switch {
	case err != nil:
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	case has.Executed == "" && files.userTable == "":
	case !force:
		err = fmt.Errorf("%w: it has %.200s: force the clone to replace its data", ErrNotEmpty, cmp.Or(files.userTable, "the transactions "+has.Executed))
	case !has.ReadOnly:
		err = fmt.Errorf("%w: the server has data and is writable, so it may be a primary: set read_only first", ErrRefused)
	}
	return has.Layout, err
}

func (r *Recipient) planStream(p *plan, donor api.Peer) (err error) {
	if !p.External {
		p.peer, p.from = donor, External{Address: donor.Listen, Secret: r.cfg.Token}
	}
	switch {
	case r.cfg.StartCommand == "":
		return errors.New("the agent cannot start the server: set --clone-start-command")
	case p.from.Address == "":
		return errors.New("no agent of the donor is known: add both servers to one host group, or use an external donor")
	case p.from.Secret == nil && !r.cfg.enrolled():
		return errNoProof
	case len(r.journal.read().Kept) >= maxKept:
		return fmt.Errorf("earlier clones left %d directories: run `zeroctl repair old-data`", maxKept)
	}
	if err := mariabackup.Installed(); err != nil {
		return err
	}
	p.run = r.rebuild
	p.places, err = placesOf(p.layout, r.cfg.StateDir)
	return err
}

func (r *Recipient) planPlugin(p *plan, donor api.Peer) error {
	if !p.External {
		p.peer, p.from = donor, External{Address: p.donor, User: r.cfg.DonorUser, Secret: r.cfg.DonorPassword}
	}
	switch {
	case p.External && (p.from.User == "" || p.from.InitUser == "" || p.from.InitPassword == nil):
		return errors.New("an external MySQL donor needs --clone-external-user, --clone-init-user and --clone-init-password-ref")
	case p.from.Address == "" || p.from.Secret == nil:
		return errors.New("a MySQL clone needs the donor's address and the replication account")
	case p.from.Address == r.cfg.Server.Address():
		return errors.New("a server cannot be its own donor")
	case p.peer.Address != "" && r.cfg.Token == nil && !r.cfg.enrolled():
		return errNoProof
	}
	p.run = r.runPlugin
	return nil
}
