package identities

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	rotationWait = 30 * time.Second
	rotationLook = 200 * time.Millisecond
)

// rotationAnswer is the answer of the commands about rotations.
type rotationAnswer struct {
	api.RotationAnswer
	JoinFile string `json:"joinFile,omitempty"` // has the new CA's key
}

func rotationCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "rotation", Short: "Show whom a key or CA rotation awaits", Args: cobra.NoArgs,
		Long: "Exits with 5 while a rotation is unfinished.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			now, err := readRotation(cmd.Context(), a)
			if err != nil {
				return err
			}
			return showRotation(a, rotationAnswer{RotationAnswer: now})
		},
	}
}

func rotateKeysCommand(a *app.App) *cobra.Command {
	var patience time.Duration
	cmd := &cobra.Command{
		Use: "rotate-keys [ROLE [NAME]]", Short: "Make daemons replace their keys now",
		Long: `Each daemon makes a new key over its live link, as it does by itself every 90 days. No connection
ends. A daemon that is off follows when it is back. Against a stolen key use "zeroctl trust revoke".`,
		Example: "  zeroctl trust rotate-keys\n  zeroctl trust rotate-keys agent db3",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 2 || len(args) > 0 && !slices.Contains(daemonRoles, args[0]) || slices.Contains(args, "") {
				return exit.Usagef("want nothing, a role, or a role and a name; the role is keeper, proxy, agent or node")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			args = append(args, "", "")
			if err := writeTrust(cmd.Context(), a, api.TrustRotateKeys, api.RotateKeysRequest{Role: args[0], Name: args[1]}, nil); err != nil {
				return err
			}
			now, err := awaitRotation(cmd.Context(), a, patience)
			if err != nil {
				return err
			}
			return showRotation(a, rotationAnswer{RotationAnswer: now})
		},
	}
	cmd.Flags().DurationVar(&patience, "wait", rotationWait, "how long to wait for the daemons; the rotation goes on afterwards")
	return cmd
}

func rotateCACommand(a *app.App) *cobra.Command {
	var (
		dir      string
		patience time.Duration
	)
	cmd := &cobra.Command{
		Use: "rotate-ca", Short: "Replace the fleet's CA over the live links", Args: cobra.NoArgs,
		Long: `Makes a new CA, writes its key into a keepers' join file, and gives it to the keepers. The old CA's
key is not needed. Daemons follow by themselves, and this command renews your identity file. Every
other identity file needs "zeroctl trust renew". The keepers retire the old CA when all have confirmed
the new one. While a rotation is unfinished, the command continues that one.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return rotateCA(cmd.Context(), a, dir, patience)
		},
	}
	f := cmd.Flags()
	f.StringVar(&dir, "dir", ".", "where to write the keepers' new join file")
	f.DurationVar(&patience, "wait", rotationWait, "how long to wait for the daemons; the rotation goes on afterwards")
	return hangup.OutliveWaiting(a, cmd)
}

func renewCommand(a *app.App) *cobra.Command {
	var ifDue bool
	cmd := &cobra.Command{
		Use: "renew", Short: "Renew your identity file: a new date, and the newest CA", Args: cobra.NoArgs,
		Long:    "Rewrites the identity file of an operator, a viewer or a client. The key stays the same.",
		Example: "  zeroctl trust renew\n  zeroctl --identity /etc/app/zero.pem trust renew",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ifDue {
				return renewIfDue(cmd.Context(), a)
			}
			result, err := renewIdentity(cmd.Context(), a, nil)
			if err != nil {
				return err
			}
			if len(a.Conn.Network().Trust.Roster().Authorities) > 1 && a.Printer.Format == printer.Table {
				a.Printer.Note("The old CA may retire now. Replace each copy of this file, and restart your own programs that have read it.")
			}
			return a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) { t.Line("%s is the identity of %s", result.File, result) }})
		},
	}
	cmd.Flags().BoolVar(&ifDue, "if-due", false, "for a timer: renew only after half of the lifetime, or for a new CA")
	return cmd
}

// renewIfDue prints nothing for people unless it has rewritten the file.
func renewIfDue(ctx context.Context, a *app.App) error {
	if err := a.Conn.NeedIdentity(); err != nil {
		return err
	}
	path, err := a.Conn.IdentityFile()
	if err != nil {
		return err
	}
	holder, renewed := a.Conn.Network().Trust, false
	err = holder.RenewIfDue(ctx, a.Now(), renewerOf(a), func(file []byte) error { renewed = true; return replaceSecret(path, file) })
	if err != nil {
		return err
	}
	id, _ := holder.Identity()
	result := identityAnswer{Identity: id, Expires: holder.Expires(), File: path}
	return a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) {
		if renewed {
			t.Line("%s is the identity of %s", path, result)
		}
	}})
}

func renewerOf(a *app.App) trust.Renewer {
	return func(ctx context.Context, r api.RenewRequest) (answer api.RenewAnswer, err error) {
		err = a.Conn.Read(ctx, api.TrustRenew, r, &answer) // a renewal may be repeated
		return answer, err
	}
}

func readRotation(ctx context.Context, a *app.App) (now api.RotationAnswer, err error) {
	if err := a.Conn.NeedIdentity(); err != nil {
		return now, err
	}
	if err := a.Conn.Read(ctx, api.TrustRotation, struct{}{}, &now); err != nil {
		return now, err
	}
	if len(now.Authorities) == 0 {
		return now, api.Errorf(api.DataRead, "the keepers name no CA")
	}
	return now, nil
}

func rotateCA(ctx context.Context, a *app.App, dir string, patience time.Duration) error {
	now, err := readRotation(ctx, a)
	if err != nil {
		return err
	}
	result := rotationAnswer{RotationAnswer: now}
	if len(now.Authorities) == 1 || !now.Signs {
		standing, err := hasStanding(ctx, a)
		if err != nil {
			return err
		}
		if result, err = addAuthority(ctx, a, now.Fleet, dir, standing); err != nil {
			return err
		}
		if a.Printer.Format == printer.Table {
			a.Printer.Note("%s has the new CA's key. Keep it offline, in place of zerokeeper.join.", result.JoinFile)
			a.Printer.Note("Replace or delete zerokeeper.join on each keeper's host too: a keeper with an empty directory cannot join with the old one.")
			a.Printer.Note("Keep the old file offline as long as you keep earlier snapshots, because only it opens their secrets.")
		}
		if standing {
			a.Printer.Warn(`the standing secrets end with the old CA: replace each now, with "zeroctl trust standing"`)
		}
	}
	signer := result.Authorities[len(result.Authorities)-1]
	if _, err := renewIdentity(ctx, a, func(trusted []string) bool { return slices.Contains(trusted, signer) }); err != nil {
		return fmt.Errorf(`the new CA is trusted, but your identity file is not renewed; run "zeroctl trust renew": %w`, err)
	}
	if result.RotationAnswer, err = awaitRotation(ctx, a, patience); err != nil {
		return err
	}
	if len(result.Authorities) == 1 {
		if _, err := renewIdentity(ctx, a, func(trusted []string) bool { return len(trusted) == 1 }); err != nil {
			return fmt.Errorf(`the old CA is retired, but your identity file still trusts it; run "zeroctl trust renew": %w`, err)
		}
	}
	return showRotation(a, result)
}

// addAuthority stores the new CA's key before it sends it, so that the key of a trusted CA is never only on a keeper.
func addAuthority(ctx context.Context, a *app.App, fleet, dir string, standing bool) (rotationAnswer, error) {
	authority, err := trust.NewAuthority(fleet)
	if err != nil {
		return rotationAnswer{}, err
	}
	result := rotationAnswer{JoinFile: filepath.Join(dir, "zerokeeper-"+authority.Hash()[:8]+".join")}
	file := authority.JoinFile
	if standing {
		file = authority.StandingJoinFile
	}
	if err := durable.Write(result.JoinFile, file(), 0o600); err != nil {
		return rotationAnswer{}, exit.BadInputf("the new CA's key cannot be stored, and nothing was changed: %w; name another place with --dir", err)
	}
	err = writeTrust(ctx, a, api.TrustRotateCA, api.RotateCARequest{Authority: string(authority.PEM())}, &result.RotationAnswer)
	switch code, _ := api.CodeOf(err); {
	case err == nil && len(result.Authorities) > 0:
		return result, nil
	case exit.For(code) == exit.Refused || exit.For(code) == exit.BadInput:
		return rotationAnswer{}, errors.Join(err, os.Remove(result.JoinFile))
	case err == nil:
		err = api.Errorf(api.DataRead, "the keepers name no CA")
	}
	return rotationAnswer{}, fmt.Errorf(`%w; keep %s if "zeroctl trust rotation" shows the CA %s`, err, result.JoinFile, shorten(authority.Hash()))
}

// renewIdentity rewrites the identity file. If current is given, it repeats that until current accepts the hashes of the file's CAs.
func renewIdentity(ctx context.Context, a *app.App, current func(trusted []string) bool) (identityAnswer, error) {
	if err := a.Conn.NeedIdentity(); err != nil {
		return identityAnswer{}, err
	}
	path, err := a.Conn.IdentityFile()
	if err != nil {
		return identityAnswer{}, err
	}
	holder := a.Conn.Network().Trust
	save := func(file []byte) error { return replaceSecret(path, file) }
	for began := time.Now(); ; {
		err := holder.Renew(ctx, renewerOf(a), save)
		var trusted []string
		for _, der := range holder.Roster().Authorities {
			trusted = append(trusted, trust.Hash(der))
		}
		if err == nil && current != nil && !current(trusted) {
			err = api.Errorf(api.NotReady, "the leader's certificate list is not up to date yet")
		}
		if err == nil {
			id, _ := holder.Identity()
			return identityAnswer{Identity: id, Expires: holder.Expires(), File: path}, nil
		}
		if current == nil || !errors.Is(err, api.ErrNotReady) || time.Since(began) > a.Conn.Timeout || !wait.Sleep(ctx, rotationLook) {
			return identityAnswer{}, err
		}
	}
}

// awaitRotation waits until no daemon is behind. People renew their files when they can, so it does not wait for them.
func awaitRotation(ctx context.Context, a *app.App, patience time.Duration) (api.RotationAnswer, error) {
	daemon := func(s api.Straggler) bool { return slices.Contains(daemonRoles, s.Role) }
	var now api.RotationAnswer
	read := func(ctx context.Context) (work.Item, error) {
		next, err := readRotation(ctx, a)
		if err != nil {
			return work.Item{}, err
		}
		now = next
		if len(now.Authorities) > 1 && len(now.OldCA) > 0 && !slices.ContainsFunc(now.OldCA, daemon) {
			return work.Item{State: api.TaskDone}, nil
		}
		return work.OfKeys(now), nil
	}
	item, err := read(ctx)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		err = tasks.Await(ctx, a, item, read)
	}
	if err != nil && !errors.Is(err, tasks.ErrLeft) {
		return now, fmt.Errorf(`the rotation goes on, and "zeroctl trust rotation" shows it: %w`, err)
	}
	return now, nil
}

func showRotation(a *app.App, r rotationAnswer) error {
	replacing := len(r.Authorities) > 1 && !r.External
	v := printer.Output{JSON: r, Text: func(t *text.Writer) {
		switch signer := shorten(r.Authorities[len(r.Authorities)-1]); {
		case r.External:
			t.Line("The fleet uses an own PKI, so the keepers rotate nothing.")
		case replacing:
			t.Line("The CA %s signs. The old one stays trusted until every identity has confirmed it.", signer)
		case len(r.OldKeys) == 0:
			t.Line("Only the CA %s is trusted, and no key waits for its rotation.", signer)
		}
		if !r.Signs && !r.External {
			t.Line(`The leader lacks the CA's key: "zeroctl status" says why.`)
		}
		for _, line := range work.OfKeys(r.RotationAnswer).Waits {
			t.Line("%s", line)
		}
	}}
	if replacing || len(r.OldKeys) > 0 {
		v.Err = &exit.Error{Code: exit.Unhealthy, Err: errors.New("the rotation is unfinished, and goes on by itself; every link works meanwhile")}
	}
	return a.Printer.Answer(v)
}

// replaceSecret replaces a file, or the target of its link, and keeps its mode and owner, so that the program that uses it can still read it.
func replaceSecret(path string, data []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	old, err := os.Stat(path)
	if err != nil {
		return err
	}
	if err := durable.Write(path, data, secretMode(old)); err != nil {
		return fmt.Errorf("store the identity: %w", err)
	}
	if err := restoreOwner(path, old); err != nil {
		return fmt.Errorf("give the renewed identity its former owner: %w", err)
	}
	return nil
}
