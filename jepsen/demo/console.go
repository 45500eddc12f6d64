package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// serveConsole starts the console, and prints its address once the host group's page answers. The console has no login,
// so a click cannot disturb the play.
func (d *demo) serveConsole(ctx context.Context) error {
	ports, err := d.fleet.FreePorts(1)
	if err != nil {
		return err
	}
	bin, err := d.fleet.BinDir(ctx)
	if err != nil {
		return err
	}
	listen := fmt.Sprint("127.0.0.1:", ports[0])
	console, err := d.fleet.NewProc(fleet.ProcConfig{
		Name: "console", Path: filepath.Join(bin, "zeroctl"), Args: []string{"console", "--listen", listen}, Env: d.settings(),
	})
	if err != nil {
		return err
	}
	if err := console.Start(ctx); err != nil {
		return err
	}
	d.consoleURL = "http://" + listen + "/group?name=" + stage.Group
	if err := console.WaitHTTP(ctx, d.consoleURL, fleet.StatusOK); err != nil {
		return fmt.Errorf("zeroctl console: %w", err)
	}
	fmt.Printf("\n         Watch it in a browser:  %s\n\n", d.consoleURL)
	return nil
}
