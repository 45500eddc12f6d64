package sites

import (
	"cmp"
	"context"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
)

// connectPatience bounds the wait for a standby with the source's data to receive.
const connectPatience = time.Minute

// outsideFlags are the login at a server that zero does not manage.
type outsideFlags struct{ user, passwordFile, caFile string }

func (r *run) followCommand() *cobra.Command {
	var request site.FollowRequest
	var outside outsideFlags
	cmd := r.asking(r.command(&cobra.Command{
		Use: "follow GROUP [ADDRESS] [TOKEN]", Short: "Make a host group the standby of another site or server", Args: cobra.RangeArgs(1, 3),
		Long: `Replaces the group's data and accounts with a copy of the source. The primary then stays
read-only, and replicates from there. The source is another fleet, with the line that
"zeroctl site invite" prints, or any server of the same flavour, with --user.

Without a source, a frozen site becomes the standby, and a standby that cannot follow gets
a new copy; new --keepers-at or --proxies-at then change only this site's addresses.
The command first runs a preflight check of the source, and lists all obstacles. It then
copies the source's settings, and from another fleet each user's options, also to a sound standby.
The work continues if the command is interrupted; repeat it to finish.`,
		Example: `  zeroctl site follow orders old-db:3306 --user mover --password-file mover.txt
  zeroctl site follow orders`,
	}, func(ctx context.Context, source []string) error {
		if err := r.nameSource(&request, source, outside); err != nil {
			return err
		}
		return r.follow(ctx, request)
	}))
	f := cmd.Flags()
	f.StringVar(&request.Copy.By, "copy", "", "clone, backup or dump (default: clone, but dump from a server outside zero or through a load balancer)")
	f.StringVar(&request.Copy.Storage, "storage", "", "with --copy backup: the other site's repository, as this site reaches it (default: as in its policy)")
	f.BoolVar(&request.Replace, "replace", false, "let the copy replace tables that this group has; without a source, copy again")
	f.StringVar(&outside.user, "user", "", "account at a server outside zero")
	f.StringVar(&outside.passwordFile, "password-file", "", "`file` with the password of --user; - is the standard input")
	f.StringVar(&outside.caFile, "ca", "", "`file` with the CAs that must sign that server's certificate (PEM; default: TLS without that check)")
	f.BoolVar(&r.dryRun, "dry-run", false, "run the preflight check of the source, show the plan, and change nothing")
	r.reachedFlags(cmd)
	return hangup.OutliveWaiting(r.a, cmd)
}

// nameSource completes the request from the arguments after the group.
func (r *run) nameSource(request *site.FollowRequest, source []string, outside outsideFlags) (err error) {
	request.HostGroup, request.Reached = r.group.Name, r.reached
	switch {
	case !slices.Contains([]string{"", site.ByClone, site.ByBackup, site.ByDump}, request.Copy.By):
		return exit.Usagef("--copy %q: want clone, backup or dump", request.Copy.By)
	case request.Copy.Storage != "" && request.Copy.By != site.ByBackup:
		return exit.Usagef("--storage needs --copy backup")
	case len(source) != 1 && outside != outsideFlags{}:
		return exit.Usagef("--user, --password-file and --ca need the ADDRESS of a server, and no TOKEN")
	case len(source) == 0:
		return nil
	}
	if connection.CheckAddress(source[0]) != nil { // the argument may be a misplaced token, which no message repeats
		return exit.Usagef("ADDRESS: want host:port")
	}
	if len(source) == 2 {
		request.Invitation = &site.Invitation{Keeper: source[0], Token: source[1]}
		return nil
	}
	request.Outside, err = r.outsideSource(source[0], outside)
	return err
}

func (r *run) outsideSource(address string, f outsideFlags) (*site.Source, error) {
	if f.user == "" || f.passwordFile == "" {
		return nil, exit.Usagef("a server needs --user and --password-file, and a fleet the TOKEN of `zeroctl site invite`")
	}
	content, err := input.FileUpTo(r.a, f.passwordFile, conf.MaxSecret)
	if err != nil {
		return nil, err
	}
	password := strings.TrimRight(conf.TrimBOM(string(content)), "\r\n")
	if password == "" || strings.ContainsAny(password, "\r\n") {
		return nil, exit.BadInputf("--password-file %s: want the password on one line", f.passwordFile)
	}
	var ca []byte
	if f.caFile != "" {
		if ca, err = input.File(r.a, f.caFile); err != nil {
			return nil, err
		}
		if !x509.NewCertPool().AppendCertsFromPEM(ca) || strings.Contains(string(ca), "PRIVATE KEY") {
			return nil, exit.BadInputf("--ca %s: want certificates in PEM, and no key", f.caFile)
		}
	}
	return &site.Source{Addresses: []string{address}, User: f.user, Password: password, CA: string(ca), Outside: true}, nil
}

func (r *run) follow(ctx context.Context, request site.FollowRequest) error {
	warnings, err := r.users().Survey(ctx)
	if err != nil {
		return err
	}
	request.Lists = true
	if err := r.agree(ctx, api.SiteFollow, request, warnings...); err != nil || r.dryRun {
		return err
	}
	// The settings and keys come first, so that the copy is made under them, and its accounts never log in without their limits.
	if err := r.take(ctx, r.plan); err != nil {
		return err
	}
	request.Apply, request.Lists = true, false
	if err := r.apply(ctx, api.SiteFollow, request); err != nil {
		return err
	}
	if err := r.reread(ctx); err != nil || r.site().Role != api.SiteStandby { // only its addresses have changed
		return r.report(err, "")
	}
	if err := r.awaitCopy(ctx); err != nil {
		return r.report(err, "")
	}
	err = r.await(ctx, connectPatience, func(s api.Site) string {
		if s.Receiving && !s.Broken {
			return ""
		}
		return cmp.Or(s.Problem, "the primary connects to the source")
	})
	if err == nil {
		err = unfinished(r.users().Admit(ctx))
	}
	if err == nil && r.plan.Rewind != "" {
		err = unfinished(r.takeRest(ctx))
	}
	return r.report(err, "`zeroctl site promote "+r.group.Name+"` moves the writes here.")
}

// awaitCopy returns nil once the standby's copy, if it needs one, has ended well.
func (r *run) awaitCopy(ctx context.Context) error {
	r.plan.Rewind = cmp.Or(r.plan.Rewind, r.site().Copying)
	if r.plan.Rewind == "" {
		return nil
	}
	rewind := api.Rewind{ID: r.plan.Rewind, HostGroup: r.group.Name, State: "copying", Open: true}
	if err := tasks.FollowRewind(ctx, r.a, &rewind); err != nil {
		return stoppedWaiting(err)
	}
	if !rewind.Committed {
		r.group.Site.Copying = ""
		return exit.Failedf(api.Common, "the copy has failed, and %s keeps its former data, read-only: %s; remove the cause, and repeat the command", r.group.Name, rewind.Error)
	}
	if rewind.Notes != "" {
		r.plan.Warnings = append(r.plan.Warnings, rewind.Notes) // for the answer in JSON
		r.a.Printer.Warn("%s", rewind.Notes)
	}
	return nil
}
