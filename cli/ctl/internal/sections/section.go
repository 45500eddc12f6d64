package sections

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// MaxData bounds a section's data, in bytes. Its base64 form and its keys must fit in one 512 KiB frame.
const MaxData = 380 << 10

// Command is "zeroctl section".
func Command(a *app.App) *cobra.Command {
	return command.Parent("section", "Key-value entries, by id and section", getCommand(a), putCommand(a),
		listCommand(a), deleteCommand(a), applyCommand(a))
}

// hexFlag adds --hex.
func hexFlag(cmd *cobra.Command, on *bool) {
	cmd.Flags().BoolVar(on, "hex", false, "ID, SECTION and the data are hexadecimal, on the command line and in the output")
}

// bytesOf reads an argument, which is text or hexadecimal.
func bytesOf(what, arg string, asHex bool) ([]byte, error) {
	if !asHex {
		return []byte(arg), nil
	}
	data, err := hex.DecodeString(strings.TrimSpace(arg))
	if err != nil {
		return nil, exit.BadInputf("%s is not hexadecimal: %w", what, err)
	}
	return data, nil
}

// keyOf reads the two keys.
func keyOf(args []string, asHex bool) (api.SectionRequest, error) {
	id, err := bytesOf("ID", args[0], asHex)
	if err != nil {
		return api.SectionRequest{}, err
	}
	section, err := bytesOf("SECTION", args[1], asHex)
	return api.SectionRequest{ID: id, Section: section}, err
}

func getCommand(a *app.App) *cobra.Command {
	var asHex, withTime bool
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "get ID SECTION", Short: "Print the data of a key-value entry, byte for byte", Args: cobra.ExactArgs(2),
		Long: `Writes the data to stdout: byte for byte to a pipe or file, with control characters
escaped on a terminal. With -o json the data is in base64.`,
		Example: "  zeroctl section get host-17 disks > disks.bin\n  zeroctl section get --hex 00ff 01",
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := keyOf(args, asHex)
			if err != nil {
				return err
			}
			var answer api.SectionAnswer
			if err := a.Conn.Read(cmd.Context(), api.SectionGet, request, &answer); err != nil {
				return err
			}
			if a.Printer.Format == printer.JSON {
				return a.Printer.Answer(printer.Output{JSON: answer})
			}
			if withTime {
				fmt.Fprintf(a.Streams.Err, "written %s, version %d, index %d, %d bytes%s\n", text.Clock(time.Unix(answer.Timestamp, 0)), answer.Version, answer.Index, len(answer.Data), ttlText(answer.TTL))
			}
			return writeBytes(a, answer.Data, asHex)
		},
	})
	hexFlag(cmd, &asHex)
	cmd.Flags().BoolVar(&withTime, "info", false, "print the time, version and index of the write on stderr")
	return cmd
}

// writeBytes writes data to stdout, raw or as a hexadecimal line. On a terminal it escapes control characters.
func writeBytes(a *app.App, data []byte, asHex bool) error {
	switch {
	case asHex:
		data = append(hex.AppendEncode(nil, data), '\n')
	case a.Streams.OutTTY:
		data = append([]byte(text.Printable(string(data), true)), '\n')
	}
	if _, err := a.Streams.Out.Write(data); err != nil {
		return fmt.Errorf("write the data: %w", err)
	}
	return nil
}

func putCommand(a *app.App) *cobra.Command {
	var asHex bool
	var ttl time.Duration
	var only condition
	cmd := &cobra.Command{
		Use: "put ID SECTION [DATA|-]", Short: "Store the data of a key-value entry", Args: cobra.RangeArgs(2, 3),
		Long: `Stores DATA, or the standard input if DATA is - or omitted. The write applies once, even
if zeroctl retries the request.`,
		Example: `  zeroctl section put host-17 role primary
  zeroctl section put host-17 disks - < disks.bin
  zeroctl section put host-17 alive yes --ttl 30s
  zeroctl section put --hex 00ff 01 deadbeef`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := keyOf(args, asHex)
			if err != nil {
				return err
			}
			if request.Data, err = sectionData(a, args, asHex); err != nil {
				return err
			}
			change := api.SectionChange{Do: api.DoPut, ID: request.ID, Section: request.Section, Data: request.Data}
			if err := only.on(cmd, &change); err != nil {
				return err
			}
			if change.TTL, err = secondsOf(ttl); err != nil {
				return exit.Usagef("--ttl: %w", err)
			}
			done, err := sendChange(cmd.Context(), a, change)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{
				JSON: map[string]any{"id": request.ID, "section": request.Section, "bytes": len(request.Data), "version": done.Versions[0], "index": done.Index, "result": "stored"},
				Text: func(t *text.Writer) {
					t.Line("section %s %s stored, %d bytes, version %d", args[0], args[1], len(request.Data), done.Versions[0])
				},
			})
		},
	}
	hexFlag(cmd, &asHex)
	only.flags(cmd, "store")
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "delete the entry this long after its last write; whole seconds, 0: never")
	return cmd
}

// sectionData is the third argument or the standard input.
func sectionData(a *app.App, args []string, asHex bool) ([]byte, error) {
	if len(args) == 3 && args[2] != "-" {
		data, err := bytesOf("DATA", args[2], asHex)
		if err == nil && len(data) > MaxData {
			return nil, exit.BadInputf("DATA has %d bytes, at most %d", len(data), MaxData)
		}
		return data, err
	}
	if len(args) == 2 && a.Streams.InTTY {
		return nil, exit.Usagef("section put needs DATA, or - and data on the standard input")
	}
	limit := MaxData
	if asHex {
		limit = 2*MaxData + 2 // two digits for a byte, a line break
	}
	data, err := input.Stdin(a, limit)
	if err != nil {
		return nil, err
	}
	if asHex {
		return bytesOf("the standard input", string(data), true)
	}
	return data, nil
}
