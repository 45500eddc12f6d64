package identities

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/trust"
)

// trustInitAnswer is the JSON of "zeroctl trust init". Its last four members are paths.
type trustInitAnswer struct {
	Fleet    string `json:"fleet"`
	Operator string `json:"operator"`
	Identity string `json:"identity"`
	Keeper   string `json:"keeper"`
	Proxy    string `json:"proxy"`
	Agent    string `json:"agent"`
}

// secretFile is a file that only its owner may read.
type secretFile struct {
	path    string
	content []byte
}

const unusedMark = "No keeper has proved itself to this identity yet. Until one has, zeroctl may call without TLS, and warns of that.\n"

func initCommand(a *app.App) *cobra.Command {
	var dir, fleet, name string
	var nodes bool
	cmd := &cobra.Command{
		Use: "init", Short: "Make your identity and the three join files of a fleet", Args: cobra.NoArgs,
		Long: `Makes the fleet's CA, your identity at --identity or its default place, and a join file each
for keepers, proxies and agents. It needs no keeper, and overwrites nothing.`,
		Example: "  zeroctl trust init\n  zeroctl trust init --name alice --fleet shop-eu --dir /media/vault",
		RunE: func(cmd *cobra.Command, _ []string) error {
			identity, err := a.Conn.IdentityFile()
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("name") {
				name = terminal.Operator()
			}
			found := trust.Init
			if nodes {
				found = trust.InitWithNodes
			}
			files, err := found(fleet, name)
			if err != nil {
				return exit.BadInputf("%w", err)
			}
			holder, err := trust.Parse(files.Operator)
			if err != nil {
				return err
			}
			f := trustInitAnswer{
				Fleet: holder.Roster().Fleet, Operator: name, Identity: identity,
				Keeper: filepath.Join(dir, "zerokeeper.join"), Proxy: filepath.Join(dir, "zeroproxy.join"), Agent: filepath.Join(dir, "zeroagent.join"),
			}
			err = createAll(secretFile{identity, files.Operator}, secretFile{identity + connection.UnusedSuffix, []byte(unusedMark)},
				secretFile{f.Keeper, files.Keeper}, secretFile{f.Proxy, files.Proxy}, secretFile{f.Agent, files.Agent})
			if errors.Is(err, fs.ErrExist) {
				return exit.BadInputf(`%w, so nothing was made: a fleet is created only once, and later hosts use "zeroctl trust token"; `+
					"for another fleet, give --identity and --dir", err)
			} else if err != nil {
				return exit.BadInputf("nothing was made: %w", err)
			}
			return a.Printer.Answer(printer.Output{JSON: f, Text: f.text})
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "`directory` for the join files")
	cmd.Flags().StringVar(&fleet, "fleet", "", "name of the fleet, such as shop-eu (default: a random one)")
	cmd.Flags().StringVar(&name, "name", "", "your name as an operator (default: USER@HOST)")
	cmd.Flags().BoolVar(&nodes, "nodes", false, "let the proxies' file also make new nodes, which may use every key-value entry")
	return cmd
}

func (f trustInitAnswer) text(t *text.Writer) {
	t.Line("You are operator %s of the new fleet %s. Your identity is %s.", f.Operator, f.Fleet, f.Identity)
	t.Title("Copy one file to each host, after installing the package:")
	t.Line("  ssh KEEPER   install -m 640 -g zerokeeper /dev/stdin /etc/zero/zerokeeper.join < %s", f.Keeper)
	t.Line("  ssh PROXY    install -m 640 -g zeroproxy  /dev/stdin /etc/zero/zeroproxy.join  < %s", f.Proxy)
	t.Line("  ssh DATABASE install -m 600               /dev/stdin /etc/zero/zeroagent.join  < %s", f.Agent)
	t.Raw("\n")
	t.Line("%s holds the CA's key, and rebuilds a lost site. Move it to offline storage afterwards.", f.Keeper)
	t.Line(`The other two work for 24 hours after the keepers get theirs. Later hosts use "zeroctl trust token".`)
	t.Line(`A new fleet requires mTLS from the start. A running one needs no restart, and requires it after "zeroctl trust close".`)
}

// createAll creates the files and their directories. It replaces none, and after an error it leaves none.
func createAll(wanted ...secretFile) error {
	for i, f := range wanted {
		err := os.MkdirAll(filepath.Dir(f.path), 0o700)
		if err == nil {
			err = files.WriteKey(f.path, string(f.content))
		}
		if err != nil {
			for _, made := range wanted[:i] {
				err = errors.Join(err, os.Remove(made.path))
			}
			return err
		}
	}
	return nil
}
