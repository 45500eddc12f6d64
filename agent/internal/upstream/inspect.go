package upstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	inspectTimeout = 30 * time.Second
	maxStill       = time.Minute
	maxListed      = 200 // names in an answer
)

// inspection is one run of Inspect.
type inspection struct {
	site.Inspection
	order        site.InspectOrder
	scene        Scene
	db           *mysql.Server
	local        *Conn
	source       *Conn
	ours, theirs row // variables
	flavor       mysql.Flavor
	version      mysql.Version // the source's
	bookmarks    *bookmarks
	checkDump    func(context.Context, site.Source) error
	fed          string // how other servers' writes reach the source
}

func (i *inspection) refuse(format string, args ...any) {
	i.Refusals = append(i.Refusals, i.source.Address+" "+fmt.Sprintf(format, args...))
}

func (i *inspection) warn(format string, args ...any) {
	i.Warnings = append(i.Warnings, i.source.Address+" "+fmt.Sprintf(format, args...))
}

// Inspect serves api.SiteInspectSource. With refusals, the rest of the answer may be missing.
func (w *Watcher) Inspect(ctx context.Context, order site.InspectOrder) (none site.Inspection, _ error) {
	if len(order.Source.Addresses) == 0 || order.StillMS < 0 || order.StillMS > maxStill.Milliseconds() {
		return none, api.Errorf(api.BadRequest, "an inspection needs the source's address, and watches it for %s at most", maxStill)
	}
	limit := inspectTimeout + time.Duration(order.StillMS)*time.Millisecond
	if order.Survey != nil {
		limit += surveyTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	local, end, err := mysql.AccountsOf(w.cfg.Database).DialAgent(ctx)
	if err != nil {
		return none, api.Errorf(api.ServerDead, "the source was not inspected, because this group's server does not answer: %v", err)
	}
	defer end()
	source, err := Dial(ctx, order.Source)
	if remedy := loginRemedy(err); remedy != "" {
		return site.Inspection{Refusals: []string{fmt.Sprintf("%v: %s", err, remedy)}}, nil
	}
	if err != nil {
		return none, api.Errorf(api.NotReady, "the source does not answer the agent of %s: %v", w.cfg.Database.Address(), err)
	}
	defer source.End()
	i := &inspection{order: order, scene: w.cfg.Scene(), db: w.cfg.Database, local: &Conn{Conn: local}, source: source, bookmarks: &w.bookmarks, checkDump: w.cfg.CheckDump}
	if err := i.run(ctx); err != nil {
		return none, api.Errorf(api.NotReady, "compare %s with the source %s: %v", i.db.Address(), source.Address, err)
	}
	if reused := w.reusedGTIDs(); reused != "" {
		i.NeedsCopy = reused
	}
	return i.Inspection, nil
}

// run takes the steps that the order asks for. A survey goes on after a refusal, so that one run names all.
func (i *inspection) run(ctx context.Context) error {
	switch {
	case i.order.OnlyEvents:
		return i.listEvents(ctx)
	case i.order.OnlySettings:
		return i.readSettings(ctx)
	}
	for _, step := range []func(context.Context) error{
		i.checkSettings, i.checkGrants, i.checkLog, i.compare, i.readSettings, i.checkRetention, i.listBypass, i.listEvents, i.watchStill, i.survey,
	} {
		err := step(ctx)
		explained := len(i.Refusals) > 0 && ctx.Err() == nil
		if err != nil && !explained {
			return err
		}
		if explained && (i.order.Survey == nil || flavorOf(i.theirs) != i.flavor) {
			break
		}
	}
	if i.State == "" { // a former source is watched for writes even if no copy could follow it
		if now, err := i.source.sample(ctx, i.flavor); err == nil { // otherwise the refusals say why
			i.record(now)
		}
	}
	if i.State == "" {
		return nil
	}
	if err := i.listEnabling(ctx); err != nil {
		return err
	}
	if err := i.watchFormer(ctx); errNumber(err) == 0 { // if the source refuses to show its log, all its writes count
		return err
	}
	return nil
}

// loginRemedy is empty unless a login has failed for a reason that waiting does not end.
func loginRemedy(err error) string {
	switch {
	case errors.Is(err, driver.ErrNoTLS):
		return "zero replicates only over TLS, so give the source a certificate (ssl_cert and ssl_key)"
	case errors.Is(err, errCertificate):
		return "name the authority that has signed it with --ca, and the source by a host name of that certificate"
	case errors.Is(err, driver.ErrUnknownPlugin), errors.Is(err, driver.ErrCleartextPassword), errors.Is(err, driver.ErrOldPassword):
		return "give the account a password of mysql_native_password or caching_sha2_password"
	case slices.Contains([]uint16{1045, 1130, 1698, 1820, 1862, 3118, 4151}, errNumber(err)):
		return "check the password, and that the account is unlocked and may connect from every server of this group"
	}
	return ""
}

// record notes the source's position.
func (i *inspection) record(s sample) {
	i.Position, i.State, i.ReadOnly = s.logged.Position().String(), s.logged.String(), s.readOnly
	i.Has = s.has.String()
	if !s.has.IsMariaDB() {
		return
	}
	for _, id := range writers(s.has) {
		if !slices.Contains(i.ServerIDs, id) {
			i.ServerIDs = append(i.ServerIDs, id)
		}
	}
}

// writers returns the server_ids of a MariaDB set.
func writers(set gtid.Set) (ids []string) {
	list, _ := set.IDs() // any other set has none
	for _, id := range list {
		ids = append(ids, strconv.FormatUint(uint64(id.Server), 10))
	}
	return ids
}

// member reports whether a server of this group has a server_id.
func (i *inspection) member(id string) bool {
	return id == i.ours["server_id"] || id != "" && slices.Contains(i.scene.Members, id)
}
