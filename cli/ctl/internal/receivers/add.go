package receivers

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// An address and a CA fit into one secret within these sizes, in bytes.
const (
	maxAddress = 2 << 10
	maxCA      = 5 << 10
)

// addition is one run of "zeroctl notify add".
type addition struct {
	*configs.Editor
	receiver                        api.Receiver
	name, file, caFile, passwordRef string
	replace                         bool
}

func addCommand(e *configs.Editor) *cobra.Command {
	p := &addition{Editor: e}
	cmd := &cobra.Command{
		Use: "add KIND [ADDRESS]", Short: "Test a receiver, and add it", Args: p.checkArguments, ValidArgs: slices.Sorted(maps.Keys(gets)),
		Long: `KIND is mail (for email), slack, webhook, pagerduty or ping. ADDRESS is an email address, a URL,
or PagerDuty's integration key. To keep it out of the shell's history, give --file, or - for the
standard input. The keepers store it as a secret, once the receiver has taken a test.

The kind slack also suits a Teams workflow, and Discord with /slack after its URL.`,
		Example: `  zeroctl notify add mail dba@example.net --smtp mail.example.net:587
  zeroctl notify add slack --file webhook-url.txt
  zeroctl notify add ping https://watch.example.net/ping/orders`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := p.read(args); err != nil {
				return err
			}
			return p.run(cmd.Context())
		},
	}
	f, r := cmd.Flags(), &p.receiver
	f.StringVar(&p.name, "name", "", "name of the receiver (default: its kind)")
	f.StringVar(&p.file, "file", "", "read ADDRESS from this `file`")
	f.BoolVar(&p.replace, "replace", false, "replace the receiver of that name")
	f.StringVar(&p.caFile, "ca", "", "PEM `file` with the receiver's CA (default: the system's CAs)")
	f.StringVar(&r.Proxy, "proxy", "", "`URL` of an HTTP proxy (default: the keepers' HTTPS_PROXY)")
	f.StringVar(&r.Server, "endpoint", "", "`URL` of PagerDuty's Events API v2, as for its EU region")
	f.StringVar(&r.Server, "smtp", "", "the SMTP server, as `host:port`")
	f.StringVar(&r.TLS, "smtp-tls", "", "starttls, tls or none (default: starttls, or tls on port 465)")
	f.StringVar(&r.User, "smtp-user", "", "user name at the SMTP server")
	f.StringVar(&p.passwordRef, "smtp-password-ref", "", "its password, as ${file:/path} or ${env:NAME}")
	f.StringVar(&r.From, "from", "", "the sender's email `address` (default: ADDRESS)")
	return cmd
}

func (p *addition) checkArguments(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0 && args[0] == "email":
		return exit.Usagef("the kind for email is `mail`: use `zeroctl notify add mail`")
	case len(args) == 0 || gets[args[0]] == "": // the argument may be a secret address, so the error does not quote it
		return exit.Usagef("KIND is missing or unknown: want mail, slack, webhook, pagerduty or ping")
	case len(args) > 2 || (len(args) == 2) == (p.file != ""):
		return exit.Usagef("give one ADDRESS, or - for the standard input, or --file")
	}
	mail := args[0] == api.ReceiverMail
	suits := map[string]bool{
		"smtp": mail, "smtp-tls": mail, "smtp-user": mail, "smtp-password-ref": mail, "from": mail,
		"proxy": !mail, "endpoint": args[0] == api.ReceiverPagerDuty,
	}
	for _, flag := range slices.Sorted(maps.Keys(suits)) {
		if !suits[flag] && cmd.Flags().Changed(flag) {
			return exit.Usagef("--%s is not for the kind %s", flag, args[0])
		}
	}
	if mail && p.receiver.Server == "" {
		return exit.Usagef("--smtp is missing: the keepers send email through an SMTP server, such as localhost:25")
	}
	return nil
}

// read completes the receiver from the arguments and files.
func (p *addition) read(args []string) (err error) {
	r := &p.receiver
	r.Kind, p.name = args[0], cmp.Or(p.name, args[0])
	var address, ca []byte
	if p.file != "" || args[1] == "-" {
		address, err = input.FileUpTo(p.App, cmp.Or(p.file, "-"), maxAddress)
	} else {
		address = []byte(args[1])
	}
	if err == nil && p.caFile != "" {
		ca, err = input.FileUpTo(p.App, p.caFile, maxCA)
	}
	if err == nil && p.passwordRef != "" {
		r.Password, err = input.Secret(p.App, "smtp-password-ref", p.passwordRef)
	}
	r.Address, r.CA = strings.TrimPrefix(strings.TrimSpace(conf.TrimBOM(string(address))), "mailto:"), string(ca)
	return err
}

func (p *addition) run(ctx context.Context) error {
	value, err := json.Marshal(p.receiver)
	if err != nil {
		return err
	}
	live, c, err := p.Live(ctx)
	if err != nil {
		return err
	}
	entry := conf.Receiver{Name: p.name, Kind: p.receiver.Kind, Secret: api.ReceiverSecretPrefix + strings.ToLower(rand.Text()[:10])}
	if _, err := confedit.SetReceiver(entry)(live.Content); err != nil {
		return exit.BadInputf("%w", err)
	}
	former, same := slices.IndexFunc(c.Notify, func(r conf.Receiver) bool { return r.Name == p.name }), false
	if former >= 0 && !p.replace {
		if err := p.checkSame(ctx, c.Notify[former], string(value)); err != nil {
			return err
		}
		same = true
	}
	test, err := sendTest(ctx, p.Editor, p.name, &p.receiver)
	if err != nil {
		return err
	}
	if test.Error != "" {
		return exit.Failedf(api.Common, "nothing was stored, because the receiver did not take the test of keeper %s: %s", test.Leader, test.Error)
	}
	if !same {
		if err := p.store(ctx, entry, string(value)); err != nil {
			return err
		}
	}
	if former >= 0 && !same {
		deleteAddress(ctx, p.App, c.Notify[former])
	}
	return p.App.Printer.Answer(printer.Output{JSON: map[string]any{"cluster": p.Cluster, "name": p.name, "changed": !same, "test": test}, Text: func(t *text.Writer) {
		t.Line("Receiver %s has taken a test, and gets %s.", p.name, gets[entry.Kind])
		if test.Answer != "" {
			t.Line("It answered: %s", test.Answer)
		}
	}})
}

// checkSame lets a repeated command pass, and refuses another address under a taken name.
func (p *addition) checkSame(ctx context.Context, former conf.Receiver, value string) error {
	var stored api.Secret
	if err := p.App.Conn.Read(ctx, api.SecretGet, api.SecretRequest{Name: former.Secret}, &stored); err != nil {
		return fmt.Errorf("receiver %s exists, and --replace would replace it: %w", p.name, err)
	}
	if stored.Value != value {
		return &exit.Error{Code: exit.Refused, API: api.Conflict, Err: fmt.Errorf("receiver %s has another address: give --name for a further receiver, or --replace", p.name)}
	}
	return nil
}

// store names no cluster in the secret, so that no proxy may read it.
func (p *addition) store(ctx context.Context, entry conf.Receiver, value string) error {
	if err := p.App.Conn.Write(ctx, 0, api.SecretCreate, api.Secret{Name: entry.Secret, Value: value}, new(api.Secret)); err != nil {
		return err
	}
	_, err := p.Apply(ctx, "notify add "+p.name, confedit.SetReceiver(entry))
	if err != nil {
		deleteAddress(ctx, p.App, entry)
	}
	return err
}
