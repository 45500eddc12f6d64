package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
)

// editor is one run of a command about a user.
type editor struct {
	configs.Editor
	name, group, database, host string
	passwordRef, proxyRef       string
	stdin, existing, replay     bool
	finish, now, dropAccount    bool
	readBinlog                  bool
	standby, followed           bool        // see readRole
	removed                     []conf.User // see Live
}

// Command is "zeroctl user".
func Command(a *app.App) *cobra.Command {
	u := &editor{Editor: configs.Editor{App: a}}
	list := configs.ClusterFlag(&cobra.Command{
		Use: "list", Short: "List the users", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return u.list(cmd.Context()) },
	}, &u.Flags)
	return command.Parent("user", "The users that applications log in with", u.addCommand(), list, u.passwordCommand(), u.replayCommand(), u.removeCommand())
}

// Live is Editor.Live without the entries of removed users, which it keeps in u.removed.
func (u *editor) Live(ctx context.Context) (*api.ConfigShowAnswer, *conf.Config, error) {
	live, c, err := u.Editor.Live(ctx)
	if err == nil {
		u.removed = slices.DeleteFunc(slices.Clone(c.Users), func(o conf.User) bool { return !o.Removed() })
		c.Users = slices.DeleteFunc(c.Users, conf.User.Removed)
	}
	return live, c, err
}

// command completes a command whose argument is a user.
func (u *editor) command(run func(context.Context, *conf.Config) error, cmd *cobra.Command) *cobra.Command {
	cmd.Args = command.OneName
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if u.stdin && u.passwordRef != "" {
			return exit.Usagef("--password-stdin and --password-ref name two passwords: give one")
		}
		_, c, err := u.Live(cmd.Context())
		if err != nil {
			return err
		}
		u.name = args[0]
		if site.IsUser(u.name) {
			return exit.BadInputf("user %s serves the second site: `zeroctl site invite` adds it, and `zeroctl site forget` removes it", u.name)
		}
		if known, ok := c.User(u.name); ok {
			if u.group = cmp.Or(u.group, known.HostGroup); u.group != known.HostGroup {
				return exit.BadInputf("user %s belongs to host group %s, and a name serves only one group", u.name, known.HostGroup)
			}
		}
		return run(cmd.Context(), c)
	}
	return configs.ClusterFlag(cmd, &u.Flags)
}

func (u *editor) passwordFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&u.passwordRef, "password-ref", "", "read the password from this `reference`: ${file:/path} or ${env:NAME}")
	cmd.Flags().BoolVar(&u.stdin, "password-stdin", false, "read the password from the standard input")
}

// given returns the operator's password, or "". A needed one is asked for on a terminal.
func (u *editor) given(ctx context.Context, needed bool) (line string, err error) {
	switch s := u.App.Streams; {
	case u.passwordRef != "":
		return input.Secret(u.App, "password-ref", u.passwordRef)
	case s.InTTY && (needed || u.stdin):
		line, err = u.prompt(ctx)
	case u.stdin:
		var data []byte
		data, err = input.Stdin(u.App, 2*conf.MaxSecret)
		line = string(data)
	case needed:
		return "", exit.Usagef("the account %s exists, so give its password with --password-stdin or --password-ref", u.name)
	default:
		return "", nil
	}
	if err != nil {
		return "", err
	}
	password, err := conf.ResolveSecret("${file:/dev/stdin}", func(string) ([]byte, error) { return []byte(conf.TrimBOM(line)), nil }, nil, false)
	if err != nil {
		return "", exit.BadInputf("the password: %w", err)
	}
	return password.Reveal(), nil
}

func (u *editor) prompt(ctx context.Context) (string, error) {
	show, err := terminal.HideInput(u.App.Streams.In)
	if err != nil {
		return "", exit.Usagef("cannot hide the password on this terminal (%w): use --password-ref", err)
	}
	fmt.Fprintf(u.App.Streams.Err, "Password of the account %s: ", text.Printable(u.name, false))
	line, err := input.Line(ctx, u.App)
	fmt.Fprintln(u.App.Streams.Err)
	if err == nil && !strings.HasSuffix(line, "\n") {
		err = exit.BadInputf("the password is unfinished, or too long for the prompt: use --password-ref")
	}
	return line, errors.Join(err, show())
}

// PlainName matches the names that can be part of a secret's name as they are.
var PlainName = regexp.MustCompile(`^[\w-]{1,64}$`)

// secretName names one of the user's passwords.
func (u *editor) secretName(suffix string) string {
	name := u.name
	if !PlainName.MatchString(name) {
		name = fmt.Sprintf("%.8x", sha256.Sum256([]byte(name)))
	}
	return u.Cluster + ".user." + name + "." + suffix
}

// store gives the proxies a password under a name that was never used. The leader generates an empty one.
func (u *editor) store(ctx context.Context, password string) (ref string, err error) {
	secret := api.Secret{Name: u.secretName(strings.ToLower(rand.Text()[:10])), Cluster: u.Cluster, Value: password, WhileUsed: true}
	return proxysecrets.Ref(secret.Name), u.App.Conn.Write(ctx, 0, api.SecretCreate, secret, nil)
}

// stored returns the password that a reference names, or "" if the keepers do not carry it.
func (u *editor) stored(ctx context.Context, ref conf.Ref) (string, error) {
	name, carried := proxysecrets.NameIn(string(ref))
	if !carried {
		return "", nil
	}
	var secret api.Secret
	err := u.App.Conn.Read(ctx, api.SecretGet, api.SecretRequest{Name: name}, &secret)
	return secret.Value, err
}

// change has the primary's agent change the user's accounts, and returns the hosts that they had.
func (u *editor) change(ctx context.Context, r api.AccountRequest) ([]string, error) {
	r.HostGroup, r.User = u.group, u.name
	var answer api.AccountAnswer
	err := u.App.Conn.Write(ctx, configs.PushWait, api.AccountChange, r, &answer)
	return answer.Hosts, err
}

// sole refuses to change an account that is not this user's alone.
func (u *editor) sole(c *conf.Config) error {
	if g, ok := c.HostGroup(u.group); ok && g.User == u.name {
		return exit.BadInputf("the proxies probe the servers with the account %s: change it with SQL", u.name)
	}
	if i := slices.IndexFunc(c.Users, func(o conf.User) bool {
		return o.Mapped && o.HostGroup == u.group && (o.Name == u.name || o.BackendUser == u.name)
	}); i >= 0 {
		return exit.BadInputf("user %s has the backend_user %s: change that account with SQL", c.Users[i].Name, c.Users[i].BackendUser)
	}
	return nil
}

func (u *editor) list(ctx context.Context) error {
	_, c, err := u.Live(ctx)
	if err != nil {
		return err
	}
	type row struct {
		Name           string   `json:"name"`
		HostGroup      string   `json:"hostGroup"`
		Password       conf.Ref `json:"password"`
		SecondPassword conf.Ref `json:"secondPassword,omitzero"`
		Replay         bool     `json:"replay,omitempty"`
	}
	rows := lists.Map(c.Users, func(o conf.User) row { return row{o.Name, o.HostGroup, o.Password, o.SecondPassword, o.Replay} })
	where := func(ref conf.Ref) string {
		if name, carried := proxysecrets.NameIn(string(ref)); carried {
			return "secret " + name
		} else if ref == "" {
			return ""
		}
		return ref.String()
	}
	answer, removed := map[string]any{"users": rows}, lists.Map(u.removed, func(o conf.User) string { return o.Name })
	if len(removed) > 0 {
		answer["removed"] = removed
	}
	return u.App.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) {
		t.Table([]string{"USER", "GROUP", "PASSWORD", "SECOND PASSWORD", "REPLAY"}, lists.Map(rows, func(r row) []any {
			return []any{r.Name, r.HostGroup, cmp.Or(where(r.Password), "on the servers"), where(r.SecondPassword), text.YesNo(r.Replay)}
		}))
		if note := unlistedNote(c); note != "" {
			t.Line("%s", strings.TrimSpace(note))
		}
		if len(removed) > 0 {
			t.Line("The proxies refuse the removed users: %s.", strings.Join(removed, ", "))
		}
	}})
}
