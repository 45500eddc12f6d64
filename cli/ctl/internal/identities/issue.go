package identities

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	// requestSuffix names the directory beside the identity in which a key waits for its certificate.
	requestSuffix = ".request"
	// maxPEM bounds a request or a certificate with its CAs, in bytes.
	maxPEM = 64 << 10

	pemRequest     = "CERTIFICATE REQUEST"
	pemCertificate = "CERTIFICATE"
)

// identityAnswer is the JSON of the commands that make an identity.
type identityAnswer struct {
	api.Identity
	Expires     time.Time `json:"expires,omitzero"`
	File        string    `json:"file,omitempty"`        // the identity file that was written
	Certificate string    `json:"certificate,omitempty"` // in PEM, with the CAs
}

func (i identityAnswer) String() string {
	s := fmt.Sprintf("%s %s of fleet %s", i.Role, i.Name, i.Fleet)
	if scope := scopeText(i.Identity); scope != "" {
		s += ", for " + scope
	}
	if !i.Expires.IsZero() {
		s += ", until " + text.Minute(i.Expires)
	}
	return s
}

func requestCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "request", Short: "Make a private key, and print the request for its certificate", Args: cobra.NoArgs,
		Long: `The key waits beside --identity until "zeroctl trust accept". Send the request, which is no
secret, to an operator. The command needs no keeper.`,
		Example: "  zeroctl trust request > alice.request",
		RunE: func(*cobra.Command, []string) error {
			path, err := a.Conn.IdentityFile()
			if err != nil {
				return err
			}
			holder, err := trust.Open(path + requestSuffix)
			if err != nil {
				return exit.BadInputf("%w", err)
			}
			der, err := holder.Request()
			if err != nil {
				return exit.BadInputf("cannot store the key: %w", err)
			}
			request := encodePEM(pemRequest, der)
			a.Printer.Note(`An operator gives this request to "zeroctl trust issue ROLE NAME". Give the answer to "zeroctl trust accept".`)
			return a.Printer.Answer(printer.Output{JSON: map[string]string{"request": request}, Text: func(t *text.Writer) { t.Raw(request) }})
		},
	}
}

func issueCommand(a *app.App) *cobra.Command {
	var (
		request api.IssueRequest
		out     string
	)
	cmd := &cobra.Command{
		Use: "issue ROLE NAME", Short: "Certify an operator, a viewer or a client",
		Long: `Reads the output of "zeroctl trust request", and prints the certificate for "zeroctl trust
accept". With --out it reads nothing, makes the key here, and writes a whole identity file.`,
		Example: "  zeroctl trust issue operator alice < alice.request > alice.crt\n" +
			"  zeroctl trust issue client billing --prefix billing- --out billing.pem",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Role, request.Name = args[0], args[1]
			switch {
			case len(request.Prefixes) > 0 && request.Role != api.RoleClient:
				return exit.Usagef("--prefix confines only a client")
			case slices.Contains(request.Prefixes, ""):
				return exit.Usagef("--prefix is empty, which would allow every key-value entry")
			case out == "" && a.Streams.InTTY:
				return exit.Usagef(`give the output of "zeroctl trust request" on the standard input, or --out`)
			case out == "":
				return issueFor(cmd.Context(), a, request)
			}
			// The file comes first, so that no name is taken for a key that cannot be stored.
			if err := createAll(secretFile{path: out}); err != nil {
				return exit.BadInputf("--out: %w", err)
			}
			holder, err := certify(cmd.Context(), a, request)
			if err != nil {
				return errors.Join(err, os.Remove(out))
			}
			return storeIdentity(a, out, holder)
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&request.Prefixes, "prefix", nil, "confine a client to the key-value entries whose id begins with `text`; repeatable")
	f.StringVar(&out, "out", "", "write a new key and its certificate to this `file`, which must not exist")
	f.BoolVar(&request.Standing, "standing", false, "make a certificate that does not expire, for a file that nobody renews")
	f.BoolVar(&request.Replace, "replace", false, "revoke the keys that have this name now")
	return roleAndName(cmd, connection.CallerRoles, `; daemons use "zeroctl trust token"`)
}

// issueFor certifies the request on the standard input.
func issueFor(ctx context.Context, a *app.App, request api.IssueRequest) error {
	blocks, err := readPEM(a.Streams.In, pemRequest, "zeroctl trust request")
	if err != nil {
		return err
	}
	if len(blocks) > 1 {
		return exit.BadInputf("the input holds %d requests: give one", len(blocks))
	}
	request.Request = blocks[0]
	var answer api.IssueAnswer
	if err := writeTrust(ctx, a, api.TrustIssue, request, &answer); err != nil {
		return err
	}
	id, err := trust.IdentityOf(answer.Certificate)
	if err != nil {
		return fmt.Errorf("the keepers' answer: %w", err)
	}
	result := identityAnswer{Identity: id, Expires: answer.Expires}
	result.Certificate = encodePEM(pemCertificate, answer.Certificate) + encodePEM(pemCertificate, answer.Roster.Authorities...)
	a.Printer.Note(`This certifies %s. Its owner gives it to "zeroctl trust accept".`, result)
	return a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) { t.Raw(result.Certificate) }})
}

// certify makes a key in memory, and has the keepers certify it.
func certify(ctx context.Context, a *app.App, request api.IssueRequest) (holder *trust.Holder, err error) {
	holder = trust.New()
	if request.Request, err = holder.Request(); err != nil {
		return nil, err
	}
	var answer api.IssueAnswer
	if err := writeTrust(ctx, a, api.TrustIssue, request, &answer); err != nil {
		return nil, err
	}
	if err := holder.Install(answer.Certificate, answer.Roster); err != nil {
		return nil, fmt.Errorf("the keepers' answer: %w", err)
	}
	return holder, nil
}

func acceptCommand(a *app.App) *cobra.Command {
	var replace bool
	cmd := &cobra.Command{
		Use: "accept", Short: "Make your identity from the certificate that an operator has issued", Args: cobra.NoArgs,
		Long:    `Joins the certificate with the key of "zeroctl trust request". The command needs no keeper.`,
		Example: "  zeroctl trust accept < alice.crt",
		RunE: func(*cobra.Command, []string) error {
			path, err := a.Conn.IdentityFile()
			if err != nil {
				return err
			}
			if a.Streams.InTTY {
				return exit.Usagef(`give the output of "zeroctl trust issue" on the standard input`)
			}
			// The input comes first, because in a pipe the request may still be on its way.
			chain, err := readPEM(a.Streams.In, pemCertificate, "zeroctl trust issue")
			if err != nil {
				return err
			}
			id, err := trust.IdentityOf(chain[0])
			if err != nil {
				return exit.BadInputf("%w", err)
			}
			if _, err := os.Stat(path + requestSuffix); err != nil {
				return exit.BadInputf(`no key waits for a certificate: %w; run this where "zeroctl trust request" ran, with the same --identity`, err)
			}
			if !replace && !mayReplace(path, id) {
				return exit.BadInputf("%s holds another identity than %s %s of fleet %s: add --replace to lose it", path, id.Role, id.Name, id.Fleet)
			}
			holder, err := trust.Open(path + requestSuffix)
			if err == nil {
				err = holder.Install(chain[0], api.Roster{Fleet: id.Fleet, Mode: api.TrustClosed, Authorities: chain[1:]})
			}
			if err != nil {
				return exit.BadInputf(`%w: give the whole answer to this host's "zeroctl trust request"`, err)
			}
			if err := storeIdentity(a, path, holder); err != nil {
				return err
			}
			return os.RemoveAll(path + requestSuffix)
		},
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "overwrite an identity with another role, name or fleet")
	return cmd
}

// mayReplace reports whether path is free, or holds an earlier identity of the same person.
func mayReplace(path string, next api.Identity) bool {
	holder, err := trust.Load(path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	id, _ := holder.Identity()
	return id.Fleet == next.Fleet && id.Role == next.Role && id.Name == next.Name
}

// storeIdentity replaces the file at path, and says so.
func storeIdentity(a *app.App, path string, holder *trust.Holder) error {
	if err := durable.Write(path, holder.File(), 0o600); err != nil {
		return fmt.Errorf("store the identity: %w", err)
	}
	id, _ := holder.Identity()
	result := identityAnswer{Identity: id, Expires: holder.Expires(), File: path}
	return a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) { t.Line("%s is the identity of %s", path, result) }})
}

func encodePEM(kind string, blocks ...[]byte) (s string) {
	for _, der := range blocks {
		s += string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return s
}

// readPEM returns one or more blocks of a kind. maker is the command that prints them. Mail may have indented the lines.
func readPEM(in io.Reader, kind, maker string) (blocks [][]byte, err error) {
	data, err := io.ReadAll(io.LimitReader(in, maxPEM+1))
	if err != nil {
		return nil, exit.BadInputf("read the standard input: %w", err)
	}
	if len(data) > maxPEM {
		return nil, exit.BadInputf("the input has more than %s: want the output of %q", view.Size(maxPEM), maker)
	}
	if bytes.Contains(data, []byte("B\x00E\x00G\x00I\x00N")) {
		return nil, exit.BadInputf("the input is UTF-16, as Windows PowerShell's > writes it: save the output of %q as UTF-8", maker)
	}
	var clean []byte
	for line := range bytes.Lines([]byte(conf.TrimBOM(string(data)))) {
		clean = append(append(clean, bytes.TrimSpace(line)...), '\n')
	}
	for block, rest := pem.Decode(clean); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != kind {
			return nil, exit.BadInputf("the input holds a %s: want the output of %q", block.Type, maker)
		}
		blocks = append(blocks, block.Bytes)
	}
	if len(blocks) == 0 || len(blocks) != bytes.Count(clean, []byte("-----BEGIN")) {
		return nil, exit.BadInputf("the input holds no whole %s: want the output of %q", kind, maker)
	}
	return blocks, nil
}
