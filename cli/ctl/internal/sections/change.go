package sections

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
)

// condition is the expected version or index of a compare-and-set.
type condition struct{ version, index uint64 }

const (
	flagIfVersion = "if-version"
	flagIfIndex   = "if-index"
)

// flags adds the condition's flags. what is the verb for their help.
func (c *condition) flags(cmd *cobra.Command, what string) {
	cmd.Flags().Uint64Var(&c.version, flagIfVersion, 0, what+" only if the entry is at this version (see get --info); 0: only if it does not exist")
	cmd.Flags().Uint64Var(&c.index, flagIfIndex, 0, what+" only if the entry was last written at this index; 0: only if it does not exist")
}

// on copies the given condition, if any, to change.
func (c *condition) on(cmd *cobra.Command, change *api.SectionChange) error {
	if cmd.Flags().Changed(flagIfVersion) {
		change.Version = &c.version
	}
	if cmd.Flags().Changed(flagIfIndex) {
		change.Index = &c.index
	}
	if change.Version != nil && change.Index != nil {
		return exit.Usagef("--%s and --%s: want one of them", flagIfVersion, flagIfIndex)
	}
	return nil
}

// secondsOf converts a TTL to whole seconds.
func secondsOf(ttl time.Duration) (uint32, error) {
	if ttl < 0 || ttl%time.Second != 0 || ttl/time.Second > math.MaxUint32 {
		return 0, fmt.Errorf("%s: want whole seconds", ttl)
	}
	return uint32(ttl / time.Second), nil
}

// ttlText formats a TTL as the suffix of a line.
func ttlText(seconds uint32) string {
	if seconds == 0 {
		return ""
	}
	return fmt.Sprintf(", TTL %s", time.Duration(seconds)*time.Second)
}

// sendChange changes sections, all or none.
func sendChange(ctx context.Context, a *app.App, changes ...api.SectionChange) (api.SectionUpdateAnswer, error) {
	var answer api.SectionUpdateAnswer
	if err := a.Conn.Write(ctx, 0, api.SectionUpdate, api.SectionUpdateRequest{Changes: changes}, &answer); err != nil {
		return answer, err
	}
	if len(answer.Versions) != len(changes) {
		return answer, exit.Failedf(api.DataRead, "the sections are changed, but the keeper answers for %d of %d", len(answer.Versions), len(changes))
	}
	return answer, nil
}

func deleteCommand(a *app.App) *cobra.Command {
	var asHex bool
	var only condition
	cmd := &cobra.Command{
		Use: "delete ID SECTION", Short: "Delete an entry", Args: cobra.ExactArgs(2),
		Example: "  zeroctl section delete host-17 role\n  zeroctl section delete host-17 role --if-version 3",
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := keyOf(args, asHex)
			if err != nil {
				return err
			}
			change := api.SectionChange{Do: api.DoDelete, ID: request.ID, Section: request.Section}
			if err := only.on(cmd, &change); err != nil {
				return err
			}
			done, err := sendChange(cmd.Context(), a, change)
			if err != nil {
				return err
			}
			if done.Versions[0] == 0 {
				return &api.Error{Code: api.KeyMissing, Msg: fmt.Sprintf("no section %q of id %q", args[1], args[0])}
			}
			return a.Printer.Answer(printer.Output{
				JSON: map[string]any{"id": request.ID, "section": request.Section, "version": done.Versions[0], "index": done.Index, "result": "deleted"},
				Text: func(t *text.Writer) {
					t.Line("section %s %s deleted, it was at version %d", args[0], args[1], done.Versions[0])
				},
			})
		},
	}
	hexFlag(cmd, &asHex)
	only.flags(cmd, "delete")
	return cmd
}

// fileChange is one change in the file of "section apply".
type fileChange struct {
	Do        string  `json:"do"`
	ID        *string `json:"id"`
	Section   *string `json:"section"`
	Data      *string `json:"data"`
	TTL       string  `json:"ttl"`
	IfVersion *uint64 `json:"ifVersion"`
	IfIndex   *uint64 `json:"ifIndex"`
}

func applyCommand(a *app.App) *cobra.Command {
	var asHex bool
	cmd := &cobra.Command{
		Use: "apply FILE|-", Short: "Change several entries at once, all or none", Args: cobra.ExactArgs(1),
		Long: `Reads up to 128 changes from a JSON file, or from the standard input:

  {"changes": [
    {"do": "put", "id": "host-17", "section": "role", "data": "primary", "ifVersion": 3},
    {"do": "put", "id": "host-17", "section": "alive", "data": "yes", "ttl": "30s"},
    {"do": "delete", "id": "host-18", "section": "role"},
    {"do": "check", "id": "host-19", "section": "role", "ifIndex": 0}
  ]}

The changes apply atomically. If any ifVersion or ifIndex fails, nothing changes.
The value 0 requires that the entry does not exist. "put" needs data, and "check" only compares.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := readChanges(a, args[0], asHex)
			if err != nil {
				return err
			}
			done, err := sendChange(cmd.Context(), a, changes...)
			if err != nil {
				return err
			}
			type result struct {
				Do      string `json:"do"`
				ID      []byte `json:"id"`
				Section []byte `json:"section"`
				Version uint64 `json:"version"`
			}
			list, rows := make([]result, len(changes)), make([][]any, len(changes))
			for i, c := range changes {
				list[i] = result{c.Do, c.ID, c.Section, done.Versions[i]}
				rows[i] = []any{c.Do, keyText(c.ID, asHex), keyText(c.Section, asHex), done.Versions[i]}
			}
			return a.Printer.Answer(printer.Output{
				JSON: map[string]any{"index": done.Index, "changes": list},
				Text: func(t *text.Writer) { t.Table([]string{"DONE", "ID", "SECTION", "VERSION"}, rows) },
			})
		},
	}
	hexFlag(cmd, &asHex)
	return cmd
}

// readChanges reads the file of section apply.
func readChanges(a *app.App, name string, asHex bool) ([]api.SectionChange, error) {
	content, err := input.File(a, name)
	if err != nil {
		return nil, err
	}
	var file struct {
		Changes []fileChange `json:"changes"`
	}
	d := json.NewDecoder(bytes.NewReader(content))
	d.DisallowUnknownFields()
	if err := d.Decode(&file); err != nil {
		return nil, exit.BadInputf("%s: %w", name, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, exit.BadInputf("%s: there is something behind the object", name)
	}
	if len(file.Changes) == 0 {
		return nil, exit.BadInputf("%s has no changes", name)
	}
	changes := make([]api.SectionChange, len(file.Changes))
	for i, c := range file.Changes {
		if changes[i], err = c.change(asHex); err != nil {
			return nil, exit.BadInputf("%s: change %d: %w", name, i+1, err)
		}
	}
	return changes, nil
}

func (c fileChange) change(asHex bool) (api.SectionChange, error) {
	change := api.SectionChange{Do: c.Do, Version: c.IfVersion, Index: c.IfIndex}
	switch {
	case c.Do != api.DoPut && c.Do != api.DoDelete && c.Do != api.DoCheck:
		return change, fmt.Errorf("do is %q: want put, delete or check", c.Do)
	case c.ID == nil || c.Section == nil:
		return change, errors.New("id or section is missing")
	case c.IfVersion != nil && c.IfIndex != nil:
		return change, errors.New("want ifVersion or ifIndex, not both")
	case c.Do == api.DoPut && c.Data == nil:
		return change, errors.New(`data is missing or null: write "data": "" to store the empty value`)
	}
	key, err := keyOf([]string{*c.ID, *c.Section}, asHex)
	if err != nil {
		return change, err
	}
	change.ID, change.Section = key.ID, key.Section
	if change.Data, err = bytesOf("data", *cmp.Or(c.Data, new("")), asHex); err != nil || c.TTL == "" {
		return change, err
	}
	ttl, err := literal.Duration(c.TTL)
	if err == nil {
		change.TTL, err = secondsOf(ttl)
	}
	if err != nil {
		return change, fmt.Errorf("ttl: %w", err)
	}
	return change, nil
}
