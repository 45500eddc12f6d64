package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	maxImport   = 16 << 20  // bytes of a file
	maxPutBytes = 256 << 10 // of the objects in one request
)

// importCommand makes an import command. With a form, the file may also be a bare list of that kind.
func importCommand(a *app.App, form *monitorForm) *cobra.Command {
	var replace, dryRun bool
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Add the proxies, hosts, items, macros and rules of a YAML file", Args: command.OneName,
		Long: `Checks a whole YAML file, and then adds its objects. The command removes nothing, and is safe to
repeat. FILE may be - for the standard input. The keys are the arguments and flags of "add".

  proxies:
    - {name: dc1, allow: [10.1.0.5]}
  hosts:
    - name: db1
      proxy: dc1
      address: 10.0.0.21
      items:
        - key: system.cpu.load[all,avg1]
          every: 10s`,
		RunE: func(cmd *cobra.Command, args []string) error {
			content, err := input.FileUpTo(a, args[0], maxImport)
			if err != nil {
				return err
			}
			all, err := parseMonitorFile(args[0], content, form)
			if err != nil {
				return err
			}
			if dryRun {
				return a.Printer.Done("file", args[0], "is valid")
			}
			all.Replace = replace
			return runImport(cmd.Context(), a, all)
		},
	}
	if form != nil {
		cmd.Short = "Add the " + form.list + " of a YAML file"
		cmd.Long = `Works like "zeroctl monitor import". The file may also be a bare list of ` + form.list + "."
	}
	replaceFlag(cmd, &replace)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file, without a keeper")
	return cmd
}

func runImport(ctx context.Context, a *app.App, all api.MonitorPutRequest) error {
	parts, err := splitPut(all)
	if err != nil {
		return err
	}
	var total api.MonitorPutAnswer
	counts := func() string {
		return fmt.Sprintf("%d added, %d replaced, %d unchanged", total.Added, total.Changed, total.Unchanged)
	}
	for _, part := range parts {
		var put api.MonitorPutAnswer
		if err := a.Conn.Write(ctx, 0, api.MonitorPut, part, &put); err != nil {
			if total.Added+total.Changed == 0 {
				return err
			}
			// The exit codes of a refusal would promise that nothing has changed.
			return exit.Failedf(exit.APICode(err), "the import stopped part way (%s), and is safe to repeat: %v", counts(), err)
		}
		total = api.MonitorPutAnswer{Index: put.Index, Added: total.Added + put.Added, Changed: total.Changed + put.Changed, Unchanged: total.Unchanged + put.Unchanged}
	}
	return a.Printer.Answer(printer.Output{JSON: total, Text: func(t *text.Writer) { t.Line("%s", counts()) }})
}

// putParts are requests that each fit one frame.
type putParts struct {
	parts          []api.MonitorPutRequest
	objects, bytes int // of the last part
}

// splitPut keeps the order of the kinds, so an object follows the objects that it names.
func splitPut(all api.MonitorPutRequest) ([]api.MonitorPutRequest, error) {
	var p putParts
	err := errors.Join(
		fillParts(&p, &all, func(r *api.MonitorPutRequest) *[]api.MonitorProxy { return &r.Proxies }),
		fillParts(&p, &all, func(r *api.MonitorPutRequest) *[]api.MonitorHost { return &r.Hosts }),
		fillParts(&p, &all, func(r *api.MonitorPutRequest) *[]api.MonitorItem { return &r.Items }),
		fillParts(&p, &all, func(r *api.MonitorPutRequest) *[]api.MonitorMacro { return &r.Macros }),
		fillParts(&p, &all, func(r *api.MonitorPutRequest) *[]api.MonitorRule { return &r.Rules }))
	return p.parts, err
}

func fillParts[T any](p *putParts, all *api.MonitorPutRequest, field func(*api.MonitorPutRequest) *[]T) error {
	for _, object := range *field(all) {
		encoded, err := json.Marshal(object)
		if err != nil {
			return fmt.Errorf("encode the request: %w", err)
		}
		if len(p.parts) == 0 || p.objects == api.MaxMonitorPut || p.bytes+len(encoded) > maxPutBytes {
			*p = putParts{parts: append(p.parts, api.MonitorPutRequest{Replace: all.Replace})}
		}
		list := field(&p.parts[len(p.parts)-1])
		*list, p.objects, p.bytes = append(*list, object), p.objects+1, p.bytes+len(encoded)
	}
	return nil
}
